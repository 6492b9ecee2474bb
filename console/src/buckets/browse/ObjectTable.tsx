// SPDX-License-Identifier: Apache-2.0

import { Checkbox, Table } from "@mantine/core";
import {
  type Dispatch,
  type FocusEvent,
  type KeyboardEvent,
  type RefObject,
  type SetStateAction,
  useCallback,
  useLayoutEffect,
  useRef,
} from "react";
import type { Row } from "../../s3/listing";
import { bucketPath, directoryOf, type Place } from "../paths";
import { ObjectRow } from "./ObjectRow";

/** Focuses the name in this row, or in the last one if there are fewer. */
export function focusRow(body: HTMLTableSectionElement | null, index: number) {
  body?.rows[Math.min(index, body.rows.length - 1)]?.querySelector("a")?.focus({ preventScroll: true });
}

interface Props {
  body: RefObject<HTMLTableSectionElement | null>;
  bucket: string;
  place: Place;
  rows: Row[];
  checked: ReadonlySet<string>;
  onChecked: Dispatch<SetStateAction<ReadonlySet<string>>>;
  /** Gets the keys that are pressed in a row, except those that move the focus. */
  onShortcut: (event: KeyboardEvent, rowKey: string) => void;
}

export function ObjectTable({ body, bucket, place, rows, checked, onChecked, onShortcut }: Props) {
  const count = rows.filter((row) => checked.has(row.key)).length;
  const toggle = useCallback(
    (key: string) =>
      onChecked((keys) => {
        const next = new Set(keys);
        if (!next.delete(key)) next.add(key);
        return next;
      }),
    [onChecked],
  );
  // When the row with the focus disappears, the one that takes its place gets the focus.
  const focused = useRef<{ row: Element; index: number }>(undefined);
  const onFocus = ({ target }: FocusEvent<HTMLElement>) => {
    const row = target.closest("tr");
    if (row) focused.current = { row, index: row.sectionRowIndex };
  };
  useLayoutEffect(() => {
    const last = focused.current;
    if (!last || last.row.isConnected) return;
    focused.current = undefined;
    if (document.activeElement === document.body) focusRow(body.current, last.index);
  });
  const onKeyDown = (event: KeyboardEvent<HTMLTableSectionElement>) => {
    const cell = (event.target as Element).closest("td");
    const index = cell?.closest("tr")?.sectionRowIndex ?? 0;
    const target = { ArrowUp: index - 1, ArrowDown: index + 1, Home: 0, End: rows.length - 1 }[event.key];
    if (target === undefined) return onShortcut(event, rows[index]?.key ?? "");
    event.preventDefault();
    event.currentTarget.rows[target]?.cells[cell?.cellIndex ?? 0]
      ?.querySelector<HTMLElement>("a, input, button")
      ?.focus();
  };
  return (
    <Table className="objects" horizontalSpacing="md" verticalSpacing={6} aria-label="Objects">
      <Table.Thead>
        <Table.Tr h={36}>
          <Table.Th className="fit-cell" pr={0}>
            <Checkbox
              size="xs"
              radius="sm"
              aria-label="Select all on this page"
              checked={count === rows.length}
              indeterminate={count > 0 && count < rows.length}
              onChange={() => onChecked(new Set(count === rows.length ? [] : rows.map((row) => row.key)))}
            />
          </Table.Th>
          <Table.Th>Name</Table.Th>
          <Table.Th ta="right">Size</Table.Th>
          <Table.Th visibleFrom="sm">Modified</Table.Th>
          <Table.Th aria-label="Actions" visibleFrom="xs" />
        </Table.Tr>
      </Table.Thead>
      <Table.Tbody ref={body} onFocus={onFocus} onKeyDown={onKeyDown}>
        {rows.map(({ key, entry }) => (
          <ObjectRow
            key={key}
            bucket={bucket}
            objectKey={key}
            entry={entry}
            directory={directoryOf(place.prefix ?? "")}
            path={bucketPath(bucket, entry ? { ...place, object: key } : { prefix: key })}
            checked={checked.has(key)}
            onToggle={toggle}
          />
        ))}
      </Table.Tbody>
    </Table>
  );
}
