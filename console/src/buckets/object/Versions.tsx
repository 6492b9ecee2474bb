// SPDX-License-Identifier: Apache-2.0

import { ActionIcon, Anchor, Badge, Button, Checkbox, Group, Stack, Table, Text } from "@mantine/core";
import { IconDownload, IconTrash } from "@tabler/icons-react";
import { useInfiniteQuery } from "@tanstack/react-query";
import { Loaded } from "../../access/forms/Loaded";
import { type Entry, listVersionsOf } from "../../s3/listing";
import { deleteObject, downloadObject, restoreVersion } from "../../s3/objects";
import type { ObjectRef, Query } from "../../s3/target";
import { confirm, ErrorAlert, formatBytes, formatTime, notifyError } from "../../ui";
import { BUCKETS, useBucketLock, useChange, useRights, useVersioning } from "../queries";
import { RestoreButton } from "../undo/RestoreButton";
import { useUndoNotice } from "../undo/window";

const PAGE_VERSIONS = 50;

interface Props {
  bucket: string;
  objectKey: string;
  onShow: (versionId?: string) => void;
  /** Called before a version is restored or deleted. */
  onChange: () => void;
}

export function Versions({ bucket, objectKey: key, onShow, onChange }: Props) {
  const rights = useRights(bucket);
  const keepsVersions = useVersioning(bucket).data === "Enabled";
  const mayBeLocked = useBucketLock(bucket).data?.enabled !== false;
  const notice = useUndoNotice(bucket);
  const versions = useInfiniteQuery({
    queryKey: [BUCKETS, bucket, "versions", key],
    queryFn: ({ pageParam: after, signal }) => listVersionsOf(key, { bucket, limit: PAGE_VERSIONS, after, signal }),
    initialPageParam: undefined as Query | undefined,
    getNextPageParam: (page) => page.next,
    select: (data) => data.pages.flatMap((page) => page.entries),
  });
  const change = useChange((action: () => Promise<void>) => {
    onChange();
    return action();
  });

  const restore = async (version: ObjectRef) => {
    const message = `Unless versioning is enabled, this replaces the version that has the id “null”. ${notice}`;
    if (keepsVersions || (await confirm({ title: "Restore this version?", message, action: "Restore" }))) {
      change.mutate(() => restoreVersion(version));
    }
  };
  const remove = async (version: ObjectRef, { isDeleteMarker }: Entry) => {
    let bypass = false;
    const message = (
      <Stack gap="sm">
        {isDeleteMarker ? "The newest version that is left becomes current." : notice}
        {mayBeLocked && !isDeleteMarker && (
          <Checkbox
            label="Bypass governance retention"
            onChange={(event) => {
              bypass = event.target.checked;
            }}
          />
        )}
      </Stack>
    );
    const title = isDeleteMarker ? "Remove this delete marker?" : "Delete this version permanently?";
    if (await confirm({ title, message, action: "Delete" })) change.mutate(() => deleteObject(version, bypass));
  };

  const row = (entry: Entry) => {
    const { versionId, isLatest, isDeleteMarker } = entry;
    const version = { bucket, key, versionId };
    const time = formatTime(entry.modifiedMs);
    return (
      <Table.Tr key={versionId}>
        <Table.Td>
          <Group gap="2px 8px">
            {isDeleteMarker ? (
              time
            ) : (
              <Anchor component="button" inherit ta="left" onClick={() => onShow(isLatest ? undefined : versionId)}>
                {time}
              </Anchor>
            )}
            {isDeleteMarker ? <Badge color="red">Delete marker</Badge> : isLatest && <Badge>Current</Badge>}
          </Group>
          <Text size="xs" c="dimmed" ff="monospace" className="object-name">
            {versionId}
          </Text>
        </Table.Td>
        <Table.Td className="fit-cell" ta="right">
          {!isDeleteMarker && formatBytes(entry.sizeBytes)}
        </Table.Td>
        <Table.Td className="fit-cell">
          <Group gap={4} wrap="nowrap" justify="flex-end" miw="max-content">
            {rights.write && !isDeleteMarker && !isLatest && (
              <RestoreButton disabled={change.isPending} run={() => restore(version)} />
            )}
            {!isDeleteMarker && (
              <ActionIcon
                variant="subtle"
                color="gray"
                aria-label={`Download version ${versionId}`}
                onClick={() => downloadObject(version).catch(notifyError)}
              >
                <IconDownload size={16} />
              </ActionIcon>
            )}
            {rights.may("s3:DeleteObjectVersion") && (
              <ActionIcon
                variant="subtle"
                color="red"
                aria-label={`Delete version ${versionId}`}
                onClick={() => remove(version, entry)}
              >
                <IconTrash size={16} />
              </ActionIcon>
            )}
          </Group>
        </Table.Td>
      </Table.Tr>
    );
  };

  return (
    <>
      <ErrorAlert error={change.error} />
      <Loaded query={versions}>
        {(entries) => (
          <Table aria-label="Versions" horizontalSpacing={6}>
            {entries.length === 0 && <Table.Caption>There are no versions.</Table.Caption>}
            <Table.Tbody>{entries.map(row)}</Table.Tbody>
          </Table>
        )}
      </Loaded>
      {versions.hasNextPage && (
        <Button
          variant="default"
          size="xs"
          mt="sm"
          loading={versions.isFetching}
          onClick={() => versions.fetchNextPage()}
        >
          Show older versions
        </Button>
      )}
    </>
  );
}
