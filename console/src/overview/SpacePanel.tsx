// SPDX-License-Identifier: Apache-2.0

import { Anchor, Divider, Group, SimpleGrid, Text } from "@mantine/core";
import { Link } from "react-router";
import { maintenanceOf, type Status } from "../cluster/status";
import { formatBytes, formatCount, Panel } from "../ui";
import { Facts } from "../ui/Facts";
import { CompressionSwitch } from "./CompressionSwitch";
import { SpaceBar } from "./SpaceBar";
import { dataParts, diskParts, type Part, storeParts, sumOf } from "./spaceParts";

function Breakdown({ title, parts }: { title: string; parts: Part[] }) {
  return (
    <div>
      <Group justify="space-between" wrap="nowrap" mb={6} fz="sm" fw={600}>
        <span>{title}</span>
        <span>{formatBytes(sumOf(parts))}</span>
      </Group>
      <SpaceBar parts={parts} />
      <ul className="space-legend" aria-label={title}>
        {parts.map(({ label, bytes, color, hint, to }) => (
          <li key={label} title={hint} data-empty={bytes === 0 || undefined}>
            <i style={{ background: color }} />
            {to && bytes > 0 ? (
              <Anchor component={Link} to={to} inherit>
                {label}
              </Anchor>
            ) : (
              label
            )}
            <data value={bytes}>{bytes < 0 ? `−${formatBytes(-bytes)}` : formatBytes(bytes)}</data>
          </li>
        ))}
      </ul>
    </div>
  );
}

function NewObjects({ status }: { status: Status }) {
  if (!status.settings) return null;
  const profile = maintenanceOf(status)[0]?.protection?.profiles.find(({ bucket }) => bucket === "");
  const coding = profile?.parity_fragments && `${profile.data_fragments}+${profile.parity_fragments} erasure coding`;
  const copies = status.settings.default_replicas;
  const replicas = copies === 1 ? "1 copy" : `${copies} copies`;
  return (
    <>
      <Divider my="sm" color="var(--line)" />
      <Facts
        facts={{
          "Large objects": coding || replicas,
          "Small objects": coding ? `${replicas}, then erasure coding` : replicas,
        }}
      />
      <CompressionSwitch settings={status.settings} />
    </>
  );
}

function Unknown({ until }: { until: string }) {
  return (
    <Text size="sm" c="dimmed">
      Not known until {until}.
    </Text>
  );
}

/** What Ballast's files consist of, and their share of the disks. */
export function SpacePanel({ status }: { status: Status }) {
  const { space } = status;
  const use = space?.disks;
  const missing = use?.missing_disks ? (
    <Text size="sm" c="dimmed">
      Without {formatCount(use.missing_disks, "missing disk")}
    </Text>
  ) : null;
  return (
    <Panel title="Space" aside={missing}>
      <SimpleGrid cols={{ base: 1, xs: 2 }} spacing="xl" verticalSpacing="lg">
        {space && use && <Breakdown title="Used by Ballast" parts={storeParts(space, use)} />}
        {space && !use && <Breakdown title="Data" parts={dataParts(space)} />}
        {!space && <Unknown until="all metadata is available" />}
        <div>
          {use ? <Breakdown title="All disks" parts={diskParts(use)} /> : space && <Unknown until="all disks report" />}
          <NewObjects status={status} />
        </div>
      </SimpleGrid>
    </Panel>
  );
}
