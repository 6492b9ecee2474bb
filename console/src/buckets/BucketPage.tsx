// SPDX-License-Identifier: Apache-2.0

import { Anchor, Button, Group, Tabs, Text, useMatches } from "@mantine/core";
import { IconBucketOff, IconFiles, IconGitFork, IconRestore, IconSettings } from "@tabler/icons-react";
import { Link, useNavigate, useParams, useSearchParams } from "react-router";
import { seesDeletedBuckets, useSession } from "../api";
import { hasStatus } from "../s3/error";
import { formatBytes, PageHeader } from "../ui";
import { Browser } from "./browse/Browser";
import { Empty } from "./Empty";
import { openCreateFork } from "./history/CreateFork";
import { ForkBanner } from "./history/Forks";
import { ViewPage } from "./history/ViewPage";
import { useMoment } from "./history/views";
import { Name } from "./Name";
import { type BucketTab, placeOf, tabPath } from "./paths";
import { useFork, useOrigin, useUsage } from "./queries";
import { Settings } from "./settings/Settings";
import { FeatureBadges, objectsText } from "./UsageParts";
import { DeletedTab } from "./undo/DeletedTab";

const TABS = [
  { value: "objects", label: "Objects", Icon: IconFiles, Page: Browser },
  { value: "deleted", label: "Deleted data", Icon: IconRestore, Page: DeletedTab },
  { value: "settings", label: "Settings", Icon: IconSettings, Page: Settings },
];

export function BucketPage({ tab }: { tab: BucketTab }) {
  const { bucket = "" } = useParams();
  const moment = useMoment(bucket);
  const fork = useFork(bucket);
  const missing = hasStatus(useOrigin(bucket).error, 404);
  const hasDeletedPage = seesDeletedBuckets(useSession());
  const title = (
    <>
      <Anchor component={Link} to="/buckets" inherit c="dimmed" fw={400}>
        Buckets
      </Anchor>
      <Text span inherit c="dimmed" fw={400}>
        {" / "}
      </Text>
      <Name>{bucket}</Name>
    </>
  );
  return (
    <>
      <PageHeader title={title}>{!moment && !missing && <Summary bucket={bucket} />}</PageHeader>
      {fork && <ForkBanner fork={fork} />}
      {moment ? (
        <ViewPage key={bucket} name={bucket} moment={moment} />
      ) : missing ? (
        <Empty icon={<IconBucketOff />} title="This bucket does not exist">
          {hasDeletedPage
            ? "A deleted bucket can be restored within its undo window, on the page “Deleted data”."
            : "An administrator can restore a deleted bucket within its undo window."}
        </Empty>
      ) : (
        <BucketTabs key={bucket} bucket={bucket} tab={tab} />
      )}
    </>
  );
}

function Summary({ bucket }: { bucket: string }) {
  const admin = useSession().role === "admin";
  const usage = useUsage(bucket).data?.[0];
  if (!usage) return null;
  return (
    <Group gap={6}>
      <Text size="sm" c="dimmed" mr={4}>
        {objectsText(usage, "object")} · {formatBytes(usage.used_bytes)}
      </Text>
      <FeatureBadges usage={usage} />
      {admin && !usage.fork && (
        <Button
          size="xs"
          variant="default"
          ml={4}
          leftSection={<IconGitFork size={14} />}
          onClick={() => openCreateFork(bucket)}
        >
          Fork…
        </Button>
      )}
    </Group>
  );
}

function BucketTabs({ bucket, tab }: { bucket: string; tab: BucketTab }) {
  const navigate = useNavigate();
  const { prefix } = placeOf(useSearchParams()[0]);
  const wide = useMatches({ base: false, xs: true }, { getInitialValueInEffect: false });
  return (
    <Tabs value={tab} keepMounted={false} onChange={(next) => navigate(tabPath(bucket, next as BucketTab, { prefix }))}>
      <Tabs.List mb="md">
        {TABS.map(({ value, label, Icon }) => (
          <Tabs.Tab key={value} value={value} px={{ base: 10, xs: "md" }} leftSection={wide && <Icon size={16} />}>
            {label}
          </Tabs.Tab>
        ))}
      </Tabs.List>
      {TABS.map(({ value, Page }) => (
        <Tabs.Panel key={value} value={value}>
          <Page bucket={bucket} />
        </Tabs.Panel>
      ))}
    </Tabs>
  );
}
