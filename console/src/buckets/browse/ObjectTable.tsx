// SPDX-License-Identifier: Apache-2.0

import { Checkbox, Table } from "@mantine/core";
import { type Dispatch, type KeyboardEvent, type SetStateAction, useCallback } from "react";
import type { Row } from "../../s3/listing";
import { bucketPath, directoryOf, type Place } from "../paths";
import { ObjectRow } from "./ObjectRow";

interface Props {
  bucket: string;
  place: Place;
  rows: Row[];
  checked: ReadonlySet<string>;
  onChecked: Dispatch<SetStateAction<ReadonlySet<string>>>;
  /** Gets the keys that are pressed in a row, except those that move the focus. */
  onShortcut: (event: KeyboardEvent, rowKey: string) => void;
}

export function ObjectTable({ bucket, place, rows, checked, onChecked, onShortcut }: Props) {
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
      <Table.Tbody onKeyDown={onKeyDown}>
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
