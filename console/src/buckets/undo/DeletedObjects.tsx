// SPDX-License-Identifier: Apache-2.0

import { Badge, Button, Group, Table, Text, TextInput } from "@mantine/core";
import { useDebouncedState } from "@mantine/hooks";
import { notifications } from "@mantine/notifications";
import { IconSearch } from "@tabler/icons-react";
import { useInfiniteQuery } from "@tanstack/react-query";
import { Loaded } from "../../access/forms/Loaded";
import { ApiError, callAdmin, collectAdmin, useSession } from "../../api";
import type { DeletedObject } from "../../api/admin_types";
import { headObject } from "../../s3/objects";
import type { ObjectRef } from "../../s3/target";
import { confirm, ErrorAlert, formatBytes, formatExactTime, Panel } from "../../ui";
import { Name, visibleName } from "../Name";
import { BUCKETS, useChange } from "../queries";
import { openUndelete } from "./Undelete";
import { useUndoNotice } from "./window";

const PAGE_ROWS = 50;
const CAUSES: Record<string, string> = {
  deleted: "Deleted",
  replaced: "Replaced",
  expired: "Expired",
  retained: "Deleted at the source",
};

/** Returns false if the object has been restored before, and is still current. */
async function undelete(
  { key, id }: DeletedObject,
  options: { overwrite: boolean; dry_run?: boolean },
): Promise<boolean> {
  const responses = await collectAdmin("Undelete", { target: key, exact: true, id, ...options });
  const change = responses.find(({ change }) => change)?.change;
  if (change?.error) throw new Error(change.error.text);
  return change !== undefined;
}

function mayExist(object: ObjectRef): Promise<boolean> {
  return headObject(object).then(
    () => true,
    (error) => !(error instanceof ApiError && error.status === 404),
  );
}

async function listPage(target: string, from: string | undefined, signal: AbortSignal) {
  for (let page_token = from; ; signal.throwIfAborted()) {
    const page = await callAdmin("ListDeletedObjects", { target, limit: PAGE_ROWS, page_token });
    if (page.objects.length > 0 || !page.next_page_token) return page;
    page_token = page.next_page_token;
  }
}

export function DeletedObjects({ bucket, versioning }: { bucket: string; versioning: string }) {
  const admin = useSession().role === "admin";
  const notice = useUndoNotice(bucket, "here");
  const [prefix, setPrefix] = useDebouncedState("", 300);
  const objects = useInfiniteQuery({
    queryKey: [BUCKETS, bucket, "deleted", prefix],
    queryFn: ({ pageParam, signal }) => listPage(`${bucket}/${prefix}`, pageParam, signal),
    initialPageParam: undefined as string | undefined,
    getNextPageParam: (page) => page.next_page_token || undefined,
    select: (data) => data.pages.flatMap((page) => page.objects),
  });
  const nameOf = ({ key }: DeletedObject) => key.slice(bucket.length + 1);
  const restore = useChange(async (object: DeletedObject) => {
    const name = visibleName(nameOf(object));
    if (!(await undelete(object, { overwrite: true, dry_run: true })))
      return notifications.show({ message: `${name} has this content already` });
    const overwrite = await mayExist({ bucket, key: nameOf(object) });
    const message = `${name} has other content now. ${versioning === "enabled" ? "It stays as an earlier version." : notice}`;
    if (overwrite && !(await confirm({ title: "Replace the current object?", message, action: "Replace" }))) return;
    await undelete(object, { overwrite });
    notifications.show({ message: `Restored ${name}` });
  });

  const row = (object: DeletedObject) => (
    <Table.Tr key={`${object.id} ${object.key}`}>
      <Table.Td>
        <Group gap="2px 8px">
          <Name>{nameOf(object)}</Name>
          {object.restored && <Badge>Restored</Badge>}
        </Group>
        <Text size="xs" c="dimmed">
          {CAUSES[object.cause] ?? "Removed"} {formatExactTime(object.removed_unix_ms)}
        </Text>
      </Table.Td>
      <Table.Td className="fit-cell" c="dimmed" visibleFrom="lg">
        {formatExactTime(object.modified_unix_ms)}
      </Table.Td>
      <Table.Td className="fit-cell" ta="right">
        {formatBytes(object.size_bytes)}
      </Table.Td>
      {admin && (
        <Table.Td className="fit-cell">
          <Button
            size="compact-xs"
            variant="light"
            miw="max-content"
            aria-label={`Restore ${visibleName(nameOf(object))}`}
            disabled={restore.isPending}
            onClick={() => restore.mutate(object)}
          >
            Restore
          </Button>
        </Table.Td>
      )}
    </Table.Tr>
  );

  const restoreAll = (
    <Button
      size="xs"
      variant="default"
      onClick={() => openUndelete({ bucket, prefix, versioned: versioning === "enabled" })}
    >
      Restore many…
    </Button>
  );
  return (
    <Panel title="Deleted and replaced objects" aside={admin && restoreAll}>
      {versioning !== "off" && (
        <Text size="sm" c="dimmed" mb="sm">
          This lists versions that were deleted permanently. For objects behind a delete marker, use “Show deleted”.
        </Text>
      )}
      <TextInput
        type="search"
        size="xs"
        mb="xs"
        maw={320}
        aria-label="Filter by prefix"
        placeholder="Filter by prefix"
        autoCapitalize="none"
        leftSection={<IconSearch size={14} />}
        onChange={(event) => setPrefix(event.target.value)}
      />
      <ErrorAlert error={restore.error} />
      <Loaded query={objects}>
        {(all) =>
          all.length === 0 ? (
            <Text size="sm" c="dimmed">
              Nothing {prefix && "with this prefix "}was deleted or replaced within the undo window.
            </Text>
          ) : (
            <Table aria-label="Deleted and replaced objects">
              <Table.Thead>
                <Table.Tr>
                  <Table.Th>Name</Table.Th>
                  <Table.Th visibleFrom="lg">Written</Table.Th>
                  <Table.Th ta="right">Size</Table.Th>
                  {admin && <Table.Th aria-label="Actions" />}
                </Table.Tr>
              </Table.Thead>
              <Table.Tbody>{all.map(row)}</Table.Tbody>
            </Table>
          )
        }
      </Loaded>
      {objects.hasNextPage && (
        <Button
          variant="default"
          size="xs"
          mt="sm"
          loading={objects.isFetching}
          onClick={() => objects.fetchNextPage()}
        >
          Show more
        </Button>
      )}
    </Panel>
  );
}
