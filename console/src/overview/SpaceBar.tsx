// SPDX-License-Identifier: Apache-2.0

import type { CSSProperties } from "react";
import { formatBytes } from "../ui";
import type { Part } from "./spaceParts";

export function SpaceBar({ parts, style }: { parts: Part[]; style?: CSSProperties }) {
  return (
    <div className="space-bar" style={style} aria-hidden>
      {parts
        .filter(({ bytes }) => bytes > 0)
        .map(({ label, bytes, weight = bytes, color }) => (
          <span key={label} title={`${label}: ${formatBytes(bytes)}`} style={{ flexGrow: weight, background: color }} />
        ))}
    </div>
  );
}
