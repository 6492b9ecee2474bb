// SPDX-License-Identifier: Apache-2.0

import { Anchor, Group, Tabs, Text } from "@mantine/core";
import { IconFiles, IconSettings } from "@tabler/icons-react";
import { Link, useNavigate, useParams } from "react-router-dom";
import { formatBytes, formatCount, PageHeader } from "../ui";
import { Browser } from "./browse/Browser";
import { Name } from "./Name";
import { bucketPath, settingsPath } from "./paths";
import { useUsage } from "./queries";
import { Settings } from "./settings/Settings";
import { FeatureBadges } from "./UsageParts";

export function BucketPage({ tab }: { tab: "objects" | "settings" }) {
  const { bucket = "" } = useParams();
  const navigate = useNavigate();
  const usage = useUsage(bucket).data?.[0];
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
      <PageHeader title={title}>
        {usage && (
          <Group gap={6}>
            <Text size="sm" c="dimmed" mr={4}>
              {formatCount(usage.objects, "object")} · {formatBytes(usage.used_bytes)}
            </Text>
            <FeatureBadges usage={usage} />
          </Group>
        )}
      </PageHeader>
      <Tabs
        key={bucket}
        value={tab}
        keepMounted={false}
        onChange={(next) => navigate(next === "settings" ? settingsPath(bucket) : bucketPath(bucket))}
      >
        <Tabs.List mb="md">
          <Tabs.Tab value="objects" leftSection={<IconFiles size={16} />}>
            Objects
          </Tabs.Tab>
          <Tabs.Tab value="settings" leftSection={<IconSettings size={16} />}>
            Settings
          </Tabs.Tab>
        </Tabs.List>
        <Tabs.Panel value="objects">
          <Browser bucket={bucket} />
        </Tabs.Panel>
        <Tabs.Panel value="settings">
          <Settings bucket={bucket} />
        </Tabs.Panel>
      </Tabs>
    </>
  );
}
