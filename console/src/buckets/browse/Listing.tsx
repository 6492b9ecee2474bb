// SPDX-License-Identifier: Apache-2.0

import { Box, Button, Divider, Group, Paper, Text } from "@mantine/core";
import { IconChevronLeft, IconChevronRight, IconFolderOpen, IconLock, IconTrash } from "@tabler/icons-react";
import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { Loaded } from "../../access/forms/Loaded";
import { useSession } from "../../api";
import { isDenied } from "../../s3/error";
import type { Query } from "../../s3/target";
import { formatCount } from "../../ui";
import { openDelete } from "../DeleteDialog";
import { Empty } from "../Empty";
import { directoryOf } from "../paths";
import { ObjectTable, type Row } from "./ObjectTable";
import { pageQuery } from "./pageQuery";

interface Props {
  bucket: string;
  prefix: string;
  /** The breadcrumbs. */
  children: ReactNode;
}

/** The pages of one prefix, with a selection on the current page. */
export function Listing({ bucket, prefix, children }: Props) {
  const { read_only } = useSession();
  // Where each page after the first starts.
  const [starts, setStarts] = useState<Query[]>([]);
  const [checked, setChecked] = useState<ReadonlySet<string>>(new Set());
  const after = starts.at(-1);
  const page = useQuery({
    ...pageQuery(bucket, prefix, after),
    placeholderData: keepPreviousData,
  });
  const { prefixes = [], entries = [], next } = page.data ?? {};
  const rows: Row[] = [...prefixes.map((key) => ({ key })), ...entries.map((entry) => ({ key: entry.key, entry }))];
  const selected = rows.filter((row) => checked.has(row.key));
  const turnTo = (nextStarts: Query[]) => {
    setStarts(nextStarts);
    setChecked(new Set());
    window.scrollTo(0, 0);
  };
  const remove = () => {
    const keys = selected.filter((row) => row.entry).map((row) => row.key);
    const directories = selected.filter((row) => !row.entry).map((row) => row.key);
    openDelete(bucket, { keys, prefixes: directories }, () => setChecked(new Set()));
  };
  const paged = starts.length > 0 || next !== undefined;
  return (
    <Paper withBorder>
      <Group justify="space-between" px="md" py={8} mih={46} gap="xs">
        {children}
        {selected.length > 0 && (
          <Button size="xs" color="red" variant="outline" leftSection={<IconTrash size={14} />} onClick={remove}>
            Delete {formatCount(selected.length)} selected
          </Button>
        )}
      </Group>
      <Divider />
      {isDenied(page.error) ? (
        <Empty icon={<IconLock />} title="Your access key may not list this prefix">
          {page.error?.message}. If you have access to a directory below, search for its name with the final slash.
        </Empty>
      ) : (
        <Box px={page.error ? "md" : 0}>
          <Loaded query={page}>
            {() =>
              rows.length > 0 ? (
                <ObjectTable
                  bucket={bucket}
                  place={{ prefix }}
                  rows={rows}
                  checked={checked}
                  onChecked={read_only ? undefined : setChecked}
                />
              ) : (
                <NoRows paged={paged} searching={prefix !== directoryOf(prefix)} />
              )
            }
          </Loaded>
        </Box>
      )}
      {paged && (
        <>
          <Divider />
          <Group justify="flex-end" gap="xs" px="md" py="xs">
            <Text size="sm" c="dimmed" mr="auto">
              Page {formatCount(starts.length + 1)}
            </Text>
            <Button
              size="xs"
              variant="default"
              leftSection={<IconChevronLeft size={14} />}
              disabled={starts.length === 0}
              onClick={() => turnTo(starts.slice(0, -1))}
            >
              Previous
            </Button>
            <Button
              size="xs"
              variant="default"
              rightSection={<IconChevronRight size={14} />}
              disabled={!next}
              onClick={() => next && !page.isPlaceholderData && turnTo([...starts, next])}
            >
              Next
            </Button>
          </Group>
        </>
      )}
    </Paper>
  );
}

function NoRows({ paged, searching }: { paged: boolean; searching: boolean }) {
  const { read_only } = useSession();
  const icon = <IconFolderOpen />;
  if (paged) return <Empty icon={icon} title="No current objects on this page" />;
  if (searching) {
    return (
      <Empty icon={icon} title="No name starts with this text">
        The search is case-sensitive. To open a new directory, end its name with a slash.
      </Empty>
    );
  }
  return (
    <Empty icon={icon} title="No objects here">
      {!read_only && "Drop files or directories on this page to upload them."}
    </Empty>
  );
}
