// SPDX-License-Identifier: Apache-2.0

import { IconCheck } from "@tabler/icons-react";
import type { ReactNode } from "react";
import { RestoreButton } from "./RestoreButton";

interface Props {
  name: ReactNode;
  /** The second line. */
  children: ReactNode;
  restored?: boolean;
  restore?: { label: string; disabled: boolean; run: () => void } | false;
}

/** An item of a list with the class `deleted-list`. */
export function DeletedRow({ name, children, restored, restore }: Props) {
  return (
    <li>
      <div className="deleted-name">
        {name}
        {restored && (
          <span className="deleted-state">
            <IconCheck size={13} /> restored
          </span>
        )}
      </div>
      <div className="deleted-details">{children}</div>
      {restore && <RestoreButton {...restore} />}
    </li>
  );
}
