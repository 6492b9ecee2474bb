// SPDX-License-Identifier: Apache-2.0

import { Button, Group, Paper, Text } from "@mantine/core";
import { IconDownload, IconTrash } from "@tabler/icons-react";
import { type KeyboardEvent, type ReactNode, useRef, useState } from "react";
import type { Row } from "../../s3/listing";
import { formatCount } from "../../ui";
import { openDelete } from "../DeleteDialog";
import { download } from "../files/download";
import { TransferButtons } from "../files/TransferButtons";
import { openTransfer } from "../files/TransferDialog";
import { bucketPath, directoryOf, type Place } from "../paths";
import { useRights } from "../queries";
import { focusRow, ObjectTable } from "./ObjectTable";
import { PrefixCrumbs } from "./PrefixCrumbs";

interface Props {
  bucket: string;
  /** Where the rows are shown. The selection ends when it changes. */
  place: Place;
  rows: Row[];
  /** Shown below them. */
  children: ReactNode;
}

/** Without what a selected directory includes anyway, as the results of a search can. */
function selectionOf(rows: Row[]) {
  const directories = rows.filter((row) => !row.entry).map((row) => row.key);
  const outer = rows.filter(({ key }) => !directories.some((one) => one !== key && key.startsWith(one)));
  const keysOf = (objects: boolean) =>
    outer.filter((row) => (row.entry !== undefined) === objects).map((row) => row.key);
  return { keys: keysOf(true), prefixes: keysOf(false) };
}

/** Objects and directories, with the path above them and the actions on those that are selected. */
export function Rows({ bucket, place, rows, children }: Props) {
  const rights = useRights(bucket);
  const directory = directoryOf(place.prefix ?? "");
  const path = bucketPath(bucket, place);
  const [checked, setChecked] = useState<ReadonlySet<string>>(new Set());
  const [checkedAt, setCheckedAt] = useState(path);
  const clear = () => setChecked(new Set());
  if (checkedAt !== path) {
    setCheckedAt(path);
    clear();
  }
  const selected = rows.filter((row) => checked.has(row.key));
  const selection = selectionOf(selected);
  const body = useRef<HTMLTableSectionElement>(null);
  // The buttons disappear with the selection, so a dialog cannot return the focus to them.
  const finish = (changed: Row[]) => () => {
    clear();
    focusRow(
      body.current,
      rows.findIndex((row) => changed.includes(row)),
    );
  };
  const onShortcut = (event: KeyboardEvent, focusedKey: string) => {
    const focused = rows.filter((row) => row.key === focusedKey);
    if (event.key === "F2" && rights.write && rights.delete)
      openTransfer("Rename", bucket, selectionOf(focused), finish(focused));
    const deleted = selected.length > 0 ? selected : focused;
    if (event.key === "Delete" && rights.delete) openDelete(bucket, selectionOf(deleted), finish(deleted));
  };
  return (
    <Paper withBorder>
      <Group className="rows-bar" justify="space-between" px="md" py={8} mih={47} gap="xs">
        <PrefixCrumbs bucket={bucket} directory={directory} />
        {selected.length > 0 && (
          <Group gap="xs" role="group" aria-label="Selection">
            <Button
              size="xs"
              variant="default"
              leftSection={<IconDownload size={14} />}
              onClick={() => download(bucket, directory, selection)}
            >
              Download
            </Button>
            <TransferButtons bucket={bucket} selection={selection} onDone={finish(selected)} />
            {rights.delete ? (
              <Button
                size="xs"
                color="red"
                variant="outline"
                leftSection={<IconTrash size={14} />}
                onClick={() => openDelete(bucket, selection, finish(selected))}
              >
                Delete {formatCount(selected.length)} selected
              </Button>
            ) : (
              <Text size="sm" c="dimmed">
                {formatCount(selected.length)} selected
              </Text>
            )}
          </Group>
        )}
      </Group>
      {rows.length > 0 && (
        <ObjectTable
          body={body}
          bucket={bucket}
          place={place}
          rows={rows}
          checked={checked}
          onChecked={setChecked}
          onShortcut={onShortcut}
        />
      )}
      {children}
    </Paper>
  );
}
