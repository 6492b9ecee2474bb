// SPDX-License-Identifier: Apache-2.0

import { ActionIcon, Badge, Checkbox, Table } from "@mantine/core";
import { IconDownload } from "@tabler/icons-react";
import { Link } from "react-router-dom";
import type { Entry } from "../../s3/listing";
import { downloadObject } from "../../s3/objects";
import { formatBytes, formatTime, notifyError } from "../../ui";
import { Name, visibleName } from "../Name";
import { bucketPath, directoryOf, type Place } from "../paths";
import { RowIcon } from "./RowIcon";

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
  onChecked?: (keys: ReadonlySet<string>) => void;
}

export function ObjectTable({ bucket, place, rows, checked, onChecked }: Props) {
  const directory = directoryOf(place.prefix ?? "");
  const count = rows.filter((row) => checked.has(row.key)).length;
  const toggle = (key: string) => {
    const next = new Set(checked);
    if (!next.delete(key)) next.add(key);
    onChecked?.(next);
  };
  return (
    <Table highlightOnHover horizontalSpacing="md" verticalSpacing={6} aria-label="Objects">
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
        {rows.map(({ key, entry }) => {
          // Some clients store an empty object under the name of each directory.
          const name = key.slice(directory.length) || "(directory marker)";
          const exists = entry !== undefined && !entry.isDeleteMarker;
          return (
            <Table.Tr key={key} h={41} bg={checked.has(key) ? "var(--mantine-primary-color-light)" : undefined}>
              {onChecked && (
                <Table.Td pr={0}>
                  <Checkbox
                    size="xs"
                    radius="sm"
                    aria-label={`Select ${visibleName(name)}`}
                    checked={checked.has(key)}
                    onChange={() => toggle(key)}
                  />
                </Table.Td>
              )}
              <Table.Td c={entry?.isDeleteMarker ? "dimmed" : undefined}>
                <Link className="row-link" to={bucketPath(bucket, { ...place, [entry ? "object" : "prefix"]: key })}>
                  <RowIcon name={key} isDirectory={!entry} />
                  <Name>{name}</Name>
                </Link>
              </Table.Td>
              <Table.Td className="fit-cell" ta="right">
                {exists && formatBytes(entry.sizeBytes)}
                {entry?.isDeleteMarker && (
                  <Badge color="red" miw="max-content">
                    Deleted
                  </Badge>
                )}
              </Table.Td>
              <Table.Td className="fit-cell" c="dimmed" visibleFrom="sm">
                {entry && formatTime(entry.modifiedMs)}
              </Table.Td>
              <Table.Td className="fit-cell" pl={0} visibleFrom="xs">
                {exists && (
                  <ActionIcon
                    variant="subtle"
                    color="gray"
                    display="block"
                    aria-label={`Download ${visibleName(name)}`}
                    onClick={() => downloadObject({ bucket, key }).catch(notifyError)}
                  >
                    <IconDownload size={16} />
                  </ActionIcon>
                )}
              </Table.Td>
            </Table.Tr>
          );
        })}
      </Table.Tbody>
    </Table>
  );
}
