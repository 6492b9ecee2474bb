// SPDX-License-Identifier: Apache-2.0

import { Badge, Button, Group, Paper, Table, Text, TextInput } from "@mantine/core";
import { IconBucket, IconGitFork, IconHistory, IconPlus, IconSearch } from "@tabler/icons-react";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Link } from "react-router";
import { Loaded } from "../access/forms/Loaded";
import { sees, useSession } from "../api";
import type { Bucket as Usage } from "../api/admin_types";
import { type Bucket, listBuckets } from "../s3/buckets";
import { isDenied } from "../s3/error";
import { ErrorAlert, formatBytes, formatCount, formatTime, PageHeader } from "../ui";
import { openCreateBucket } from "./CreateBucket";
import { Empty } from "./Empty";
import { ForkOrigin } from "./history/Forks";
import { momentText } from "./history/views";
import { Name } from "./Name";
import { OpenByName } from "./OpenByName";
import { bucketPath } from "./paths";
import { BUCKETS, useUsage, useViews } from "./queries";
import { FeatureBadges, objectsText, QuotaBar } from "./UsageParts";

const FILTER_FROM = 10;

export function BucketList() {
  const session = useSession();
  const [filter, setFilter] = useState("");
  const usage = useUsage();
  const buckets = useQuery({
    queryKey: [BUCKETS],
    queryFn: (): Promise<Bucket[]> =>
      listBuckets().catch((error) => {
        if (!isDenied(error)) throw error;
        return session.buckets.map((name) => ({ name, createdMs: Number.NaN }));
      }),
  });
  // S3 does not list them, but they keep their names until they are removed.
  const orphans = (useViews().data ?? []).flatMap(({ name, bucket, created_unix_ms, orphaned }) =>
    orphaned ? { name, createdMs: created_unix_ms, viewOf: bucket } : [],
  );
  const count = buckets.data?.filter((bucket) => !bucket.viewOf).length;
  const usedBytes = usage.data?.reduce((sum, one) => sum + one.used_bytes, 0);
  const summary = [count !== undefined && formatCount(count, "bucket"), usedBytes && formatBytes(usedBytes)];
  const isUser = !sees(session, "ListBuckets");
  return (
    <>
      <PageHeader title="Buckets" description={summary.filter(Boolean).join(" · ")}>
        {(filter || (buckets.data?.length ?? 0) >= FILTER_FROM) && (
          <TextInput
            aria-label="Filter buckets"
            placeholder="Filter"
            leftSection={<IconSearch size={16} />}
            value={filter}
            onChange={(event) => setFilter(event.target.value)}
          />
        )}
        {session.creates_buckets && (
          <Button leftSection={<IconPlus size={16} />} onClick={openCreateBucket}>
            Create bucket
          </Button>
        )}
      </PageHeader>
      <ErrorAlert error={buckets.data && usage.error} title="Usage is not available" />
      <Loaded query={buckets}>
        {(all) => (
          <Paper withBorder>
            {all.length + orphans.length === 0 ? (
              <Empty icon={<IconBucket />} title="No buckets">
                {session.creates_buckets && "Create a bucket to store objects in. "}
                {isUser && "Your access key may not list any whole bucket."}
              </Empty>
            ) : (
              <BucketTable
                buckets={[...all, ...orphans].filter(({ name }) => name.toLowerCase().includes(filter.toLowerCase()))}
                usage={isUser ? undefined : new Map(usage.data?.map((one) => [one.name, one]))}
              />
            )}
          </Paper>
        )}
      </Loaded>
      {isUser && <OpenByName />}
    </>
  );
}

function BucketTable({ buckets, usage }: { buckets: Bucket[]; usage?: Map<string, Usage> }) {
  const views = new Map(useViews().data?.map((view) => [view.name, view]));
  return (
    <Table highlightOnHover verticalSpacing="sm" horizontalSpacing="md" aria-label="Buckets">
      <Table.Thead>
        <Table.Tr>
          <Table.Th>Name</Table.Th>
          {usage && (
            <>
              <Table.Th ta="right" visibleFrom="xs">
                Objects
              </Table.Th>
              <Table.Th ta="right">Used</Table.Th>
            </>
          )}
          <Table.Th visibleFrom="sm">Created</Table.Th>
        </Table.Tr>
      </Table.Thead>
      <Table.Tbody>
        {buckets.map(({ name, createdMs, viewOf }) => {
          const view = views.get(name);
          const used = viewOf ? undefined : usage?.get(name);
          const Icon = viewOf ? IconHistory : used?.fork ? IconGitFork : IconBucket;
          return (
            <Table.Tr key={name}>
              <Table.Td>
                <Group gap={6}>
                  <Text component={Link} to={bucketPath(name)} className="row-link" size="sm" fw={600} mr={6}>
                    <Icon size={20} color="var(--mantine-color-anchor)" />
                    <Name>{name}</Name>
                  </Text>
                  {used && <FeatureBadges usage={used} />}
                  {used?.fork && (
                    <Text size="xs" c="dimmed" className="wrap">
                      Fork of <ForkOrigin fork={used.fork} />
                    </Text>
                  )}
                  {viewOf && (
                    <>
                      <Badge color="blue">View</Badge>
                      <Text size="xs" c="dimmed" className="wrap">
                        {viewOf} {momentText(view ?? {})}
                        {view?.orphaned && ", which no longer exists"}
                      </Text>
                    </>
                  )}
                </Group>
              </Table.Td>
              {usage && (
                <>
                  <Table.Td className="fit-cell" ta="right" visibleFrom="xs">
                    {used && objectsText(used)}
                  </Table.Td>
                  <Table.Td className="fit-cell" ta="right" pl={{ sm: 40 }}>
                    {used && formatBytes(used.used_bytes)}
                    {used && used.quota_bytes > 0 && (
                      <Text span inherit c="dimmed">{` of ${formatBytes(used.quota_bytes)}`}</Text>
                    )}
                    {used && <QuotaBar usage={used} />}
                  </Table.Td>
                </>
              )}
              <Table.Td className="fit-cell" c="dimmed" visibleFrom="sm">
                {formatTime(createdMs)}
              </Table.Td>
            </Table.Tr>
          );
        })}
      </Table.Tbody>
    </Table>
  );
}
