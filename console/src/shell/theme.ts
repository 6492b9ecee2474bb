// SPDX-License-Identifier: Apache-2.0

import { type CSSVariablesResolver, createTheme } from "@mantine/core";

const overlayProps = { color: "#081117", backgroundOpacity: 0.35 };

export const theme = createTheme({
  primaryColor: "sea",
  primaryShade: { light: 7, dark: 6 },
  colors: {
    sea: ["#e8f6f5", "#d0ecea", "#a3dbd8", "#74cbc6", "#4ab8b3", "#26a09c", "#12827f", "#0b6f70", "#0a595d", "#0b454b"],
    gray: [
      "#f5f7f7",
      "#edf1f1",
      "#e3e9e9",
      "#d8e0e1",
      "#c3ced0",
      "#9aaaad",
      "#5f7378",
      "#46595e",
      "#2e4046",
      "#17282e",
    ],
    dark: [
      "#dbe6e8",
      "#b4c5c9",
      "#8ba1a7",
      "#5d747b",
      "#2b4049",
      "#22353d",
      "#192a32",
      "#12212a",
      "#0c1820",
      "#081117",
    ],
  },
  black: "#10242b",
  defaultRadius: "md",
  radius: { md: "6px" },
  cursorType: "pointer",
  respectReducedMotion: true,
  fontFamily: 'Inter, system-ui, -apple-system, "Segoe UI", Roboto, "Helvetica Neue", sans-serif',
  headings: {
    fontWeight: "600",
    sizes: { h1: { fontSize: "1.5rem" }, h2: { fontSize: "1rem" }, h3: { fontSize: "0.9rem" } },
  },
  components: {
    Badge: { defaultProps: { variant: "light", radius: "sm", tt: "none", fw: 600 } },
    Modal: { defaultProps: { overlayProps, closeButtonProps: { "aria-label": "Close" } } },
    Drawer: { defaultProps: { position: "right", overlayProps, closeButtonProps: { "aria-label": "Close" } } },
  },
});

// On their own light background, Mantine's shades of these colors have a contrast below 4.5.
const darkerText = Object.fromEntries(
  ["red", "orange", "yellow", "green", "teal"].map((color) => [
    `--mantine-color-${color}-light-color`,
    `color-mix(in srgb, var(--mantine-color-${color}-9) 70%, black)`,
  ]),
);

export const cssVariables: CSSVariablesResolver = () => ({
  variables: {},
  light: { ...darkerText, "--page": "var(--mantine-color-gray-0)", "--line": "var(--mantine-color-gray-3)" },
  dark: { "--page": "var(--mantine-color-dark-8)", "--line": "var(--mantine-color-dark-4)" },
});
