// SPDX-License-Identifier: Apache-2.0

import { Checkbox, Table } from "@mantine/core";
import { type Dispatch, type SetStateAction, useCallback } from "react";
import type { Entry } from "../../s3/listing";
import type { Place } from "../paths";
import { ObjectRow } from "./ObjectRow";

/** A directory if it has no entry. */
export interface Row {
  key: string;
  entry?: Entry;
}

interface Props {
  bucket: string;
  place: Place;
  rows: Row[];
  checked: ReadonlySet<string>;
  /** Without it, rows cannot be selected. */
  onChecked?: Dispatch<SetStateAction<ReadonlySet<string>>>;
}

export function ObjectTable({ bucket, place, rows, checked, onChecked }: Props) {
  const count = rows.filter((row) => checked.has(row.key)).length;
  const toggle = useCallback(
    (key: string) =>
      onChecked?.((keys) => {
        const next = new Set(keys);
        if (!next.delete(key)) next.add(key);
        return next;
      }),
    [onChecked],
  );
  return (
    <Table className="objects" horizontalSpacing="md" verticalSpacing={6} aria-label="Objects">
      <Table.Thead>
        <Table.Tr h={36}>
          {onChecked && (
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
          )}
          <Table.Th>Name</Table.Th>
          <Table.Th ta="right">Size</Table.Th>
          <Table.Th visibleFrom="sm">Modified</Table.Th>
          <Table.Th aria-label="Actions" visibleFrom="xs" />
        </Table.Tr>
      </Table.Thead>
      <Table.Tbody>
        {rows.map(({ key, entry }) => (
          <ObjectRow
            key={key}
            bucket={bucket}
            objectKey={key}
            entry={entry}
            prefix={place.prefix ?? ""}
            checked={checked.has(key)}
            onToggle={onChecked && toggle}
          />
        ))}
      </Table.Tbody>
    </Table>
  );
}
