// SPDX-License-Identifier: Apache-2.0

import { Anchor, Button, Drawer, Group, Stack, Tabs, Text } from "@mantine/core";
import { IconDownload, IconLink, IconTrash } from "@tabler/icons-react";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Loaded } from "../../access/forms/Loaded";
import { useSees } from "../../api";
import { hasStatus } from "../../s3/error";
import { downloadObject, headObject } from "../../s3/objects";
import type { ObjectRef } from "../../s3/target";
import { notifyError, useDialogOpen } from "../../ui";
import { openDelete } from "../DeleteDialog";
import { Editable } from "../Editable";
import { TransferButtons } from "../files/TransferButtons";
import { useMoment } from "../history/views";
import { Name } from "../Name";
import { BUCKETS, useBucketLock, useMayHaveVersions, useRights } from "../queries";
import { TagEditor } from "../TagEditor";
import { ObjectLock } from "./ObjectLock";
import { Overview } from "./Overview";
import { Placement } from "./Placement";
import { openShare } from "./ShareDialog";
import { Versions } from "./Versions";

interface Props {
  object: ObjectRef;
  /** Shows a version, or the current one. */
  onVersion: (versionId?: string) => void;
  onClose: () => void;
}

export function ObjectDrawer({ object, ...events }: Omit<Props, "object"> & { object?: ObjectRef }) {
  const dialogOpen = useDialogOpen();
  return (
    <Drawer
      opened={object !== undefined}
      onClose={events.onClose}
      closeOnEscape={!dialogOpen}
      size={640}
      zIndex={190}
      overlayProps={{ backgroundOpacity: 0.25 }}
      title={object && <Name>{object.key}</Name>}
    >
      {object && <ObjectDetails key={object.key} object={object} {...events} />}
    </Drawer>
  );
}

function ObjectDetails({ object, onVersion, onClose }: Props) {
  const { bucket, key, versionId } = object;
  const seesPlacement = useSees("Explain");
  const rights = useRights(bucket);
  const selection = { keys: [key], prefixes: [] };
  const isView = useMoment(bucket) !== undefined;
  const versioned = useMayHaveVersions(bucket) && !isView;
  const lock = useBucketLock(bucket);
  const [chosenTab, setTab] = useState<string | null>("overview");
  const info = useQuery({
    queryKey: [BUCKETS, object, "head"],
    queryFn: () =>
      headObject(object).catch((error) => {
        if (hasStatus(error, 404)) return null;
        throw error;
      }),
  });
  const missing = info.data === null;
  const tab = missing ? (versioned ? "versions" : null) : chosenTab;
  const showVersion = (id?: string) => {
    setTab("overview");
    onVersion(id);
  };
  return (
    <Stack gap="sm">
      {missing && (
        <Text size="sm" c="dimmed">
          {versionId ? "This version does not exist." : "This object was deleted, or never existed."}
        </Text>
      )}
      {versionId && (
        <Text size="sm">
          Showing version <Name>{versionId}</Name>.{" "}
          <Anchor component="button" inherit onClick={() => showVersion(undefined)}>
            Show the current version
          </Anchor>
        </Text>
      )}
      {info.data && (
        <Group gap="xs">
          <Button
            size="xs"
            leftSection={<IconDownload size={14} />}
            onClick={() => downloadObject(object).catch(notifyError)}
          >
            Download
          </Button>
          <Button size="xs" variant="default" leftSection={<IconLink size={14} />} onClick={() => openShare(object)}>
            Share
          </Button>
          {!versionId && <TransferButtons bucket={bucket} selection={selection} onDone={onClose} />}
          {rights.delete && !versionId && (
            <Button
              size="xs"
              variant="subtle"
              color="red"
              ml="auto"
              leftSection={<IconTrash size={14} />}
              onClick={() => openDelete(bucket, selection, onClose)}
            >
              Delete
            </Button>
          )}
        </Group>
      )}
      <Tabs value={tab} onChange={setTab} keepMounted={false} styles={{ tab: { paddingInline: "min(16px, 2vw)" } }}>
        <Tabs.List mb="md">
          {!missing && <Tabs.Tab value="overview">Overview</Tabs.Tab>}
          {versioned && <Tabs.Tab value="versions">Versions</Tabs.Tab>}
          {!missing && <Tabs.Tab value="tags">Tags</Tabs.Tab>}
          {!missing && !isView && (lock.data?.enabled || lock.isError) && <Tabs.Tab value="lock">Lock</Tabs.Tab>}
          {!missing && seesPlacement && !versionId && !isView && <Tabs.Tab value="placement">Placement</Tabs.Tab>}
        </Tabs.List>
        <Tabs.Panel value="overview">
          <Loaded query={info}>{(data) => data && <Overview object={object} info={data} />}</Loaded>
        </Tabs.Panel>
        <Tabs.Panel value="versions">
          <Versions bucket={bucket} objectKey={key} onShow={showVersion} onChange={() => setTab("versions")} />
        </Tabs.Panel>
        <Tabs.Panel value="tags">
          <Editable when={rights.may(versionId ? "s3:PutObjectVersionTagging" : "s3:PutObjectTagging")}>
            <TagEditor key={versionId} resource={object} />
          </Editable>
        </Tabs.Panel>
        <Tabs.Panel value="lock">
          <Editable when={rights.may("s3:PutObjectRetention") || rights.may("s3:PutObjectLegalHold")}>
            <ObjectLock key={versionId} object={object} />
          </Editable>
        </Tabs.Panel>
        <Tabs.Panel value="placement">
          <Placement object={object} />
        </Tabs.Panel>
      </Tabs>
    </Stack>
  );
}
