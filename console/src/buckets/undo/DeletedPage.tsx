// SPDX-License-Identifier: Apache-2.0

import { Anchor, SimpleGrid, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { Loaded } from "../../access/forms/Loaded";
import { Paged } from "../../access/forms/Paged";
import { callAdmin, useSees, useSession } from "../../api";
import type { Bucket, DeletedBucket } from "../../api/admin_types";
import { formatBytes, formatCount, formatShortTime, PageHeader, Panel } from "../../ui";
import { Name } from "../Name";
import { tabPath } from "../paths";
import { BUCKETS, useUsage } from "../queries";
import { DeletedRow } from "./DeletedRow";
import { openUndelete } from "./Undelete";

export function DeletedPage() {
  const seesBuckets = useSees("ListBuckets");
  return (
    <>
      <PageHeader
        title="Deleted data"
        description={
          seesBuckets
            ? "Restore objects and buckets, or return a bucket to an earlier state."
            : "Restore your buckets here, and objects on the tab “Deleted data” of their bucket."
        }
      />
      <SimpleGrid cols={{ base: 1, md: 2 }} style={{ alignItems: "start" }}>
        {seesBuckets && <InBuckets />}
        <DeletedBuckets />
      </SimpleGrid>
    </>
  );
}

function keptText({ undo, delete_markers, noncurrent_versions, noncurrent_bytes }: Bucket): string {
  const parts = [
    undo?.deleted_objects &&
      `${formatCount(undo.deleted_objects, "object")} in the undo window (${formatBytes(undo.deleted_bytes)})`,
    noncurrent_versions && `${formatCount(noncurrent_versions, "earlier version")} (${formatBytes(noncurrent_bytes)})`,
    delete_markers && formatCount(delete_markers, "delete marker"),
  ];
  return parts.filter(Boolean).join(" · ") || "Nothing to restore";
}

function InBuckets() {
  const keptBytes = (bucket: Bucket) => bucket.noncurrent_bytes + (bucket.undo?.deleted_bytes ?? 0);
  const row = (bucket: Bucket) => (
    <DeletedRow
      key={bucket.name}
      name={
        <Anchor component={Link} to={tabPath(bucket.name, "deleted")} inherit fw={600}>
          <Name>{bucket.name}</Name>
        </Anchor>
      }
    >
      {keptText(bucket)}
    </DeletedRow>
  );
  return (
    <Panel title="Objects and earlier states">
      <Loaded query={useUsage()}>
        {(all) => (
          <Paged
            items={all.toSorted((a, b) => keptBytes(b) - keptBytes(a))}
            plural="buckets"
            textsOf={({ name }) => [name]}
            pageSize={10}
          >
            {(shown) => <ul className="deleted-list">{shown.map(row)}</ul>}
          </Paged>
        )}
      </Loaded>
    </Panel>
  );
}

function DeletedBuckets() {
  const restores = useSession().methods.Undelete !== undefined;
  const buckets = useQuery({
    queryKey: [BUCKETS, undefined, "deleted buckets"],
    queryFn: async () => (await callAdmin("ListDeletedBuckets")).buckets,
  });
  const row = ({ name, id, deleted_unix_ms, expires_unix_ms, name_taken, retained }: DeletedBucket) => (
    <DeletedRow
      key={`${name} ${id}`}
      name={
        <Text span inherit fw={600}>
          <Name>{name}</Name>
        </Text>
      }
      restore={
        restores && { label: name, disabled: name_taken, run: () => openUndelete({ bucket: name, bucketId: id }) }
      }
    >
      Deleted {formatShortTime(deleted_unix_ms)} · kept until{" "}
      {retained ? "an administrator frees it" : formatShortTime(expires_unix_ms)}
      {name_taken && " · another bucket has its name, so it cannot be restored now"}
    </DeletedRow>
  );
  return (
    <Panel title="Deleted buckets">
      <Loaded query={buckets}>
        {(all) => (
          <Paged items={all} plural="deleted buckets" textsOf={({ name }) => [name]} pageSize={10}>
            {(shown) => <ul className="deleted-list">{shown.map(row)}</ul>}
          </Paged>
        )}
      </Loaded>
    </Panel>
  );
}
