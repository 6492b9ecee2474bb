// SPDX-License-Identifier: Apache-2.0

// Control characters, and those that are invisible or reorder text, as in "photo\u202egpj.exe".
const INVISIBLE = /[\p{Cc}\u061c\u200b\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff]/gu;

const NAMES: Record<string, string> = { "\n": "LF", "\r": "CR", "\t": "TAB" };

function symbolOf(character: string): string {
  return `⟨${NAMES[character] ?? `U+${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")}`}⟩`;
}

/** Replaces invisible characters and outer spaces with symbols, so that different keys look different. */
export function visibleName(name: string): string {
  return name.replace(INVISIBLE, symbolOf).replace(/^ +| +(?=\/?$)/g, (spaces) => "␣".repeat(spaces.length));
}

/** A key or a part of one. */
export function Name({ children }: { children: string }) {
  return (
    <bdi dir="ltr" className="object-name">
      {visibleName(children)}
    </bdi>
  );
}
