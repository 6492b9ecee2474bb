// SPDX-License-Identifier: Apache-2.0

import "./overview.css";

import { Anchor, Stack } from "@mantine/core";
import { Link } from "react-router";
import { useSession } from "../api";
import { isUnanswered } from "../cluster/health";
import { Pending } from "../cluster/Pending";
import { Tasks } from "../cluster/Tasks";
import { useCluster } from "../cluster/useCluster";
import { DiskMap } from "../disks/DiskMap";
import { Sources } from "../replication/Sources";
import { PageHeader, Panel } from "../ui";
import { LargestBuckets } from "./LargestBuckets";
import { SpacePanel } from "./SpacePanel";
import { Totals } from "./Totals";
import { Traffic } from "./Traffic";
import { Verdict } from "./Verdict";
import { WarningList } from "./WarningList";
import { warningsOf } from "./warnings";

export function OverviewPage() {
  const { cluster, error } = useCluster();
  const { s3_url } = useSession();
  const warnings = cluster ? warningsOf(cluster.status) : [];
  return (
    <>
      <PageHeader title="Overview" description={`S3 endpoint ${s3_url}`} />
      <Stack>
        <Pending status={cluster?.status} error={error} />
        {cluster && (
          <>
            <Verdict status={cluster.status} unanswered={isUnanswered(error)} />
            <WarningList title="Needs attention" warnings={warnings.filter(({ advice }) => !advice)} />
            <Sources status={cluster.status.replication} />
            <Totals status={cluster.status} />
            <div className="overview-row">
              <SpacePanel status={cluster.status} />
              <LargestBuckets />
            </div>
            <Panel
              title="Disks"
              aside={
                <Anchor component={Link} to="/disks" size="sm">
                  Manage
                </Anchor>
              }
            >
              <Stack>
                <DiskMap machines={cluster.machines} copies={cluster.copies} />
                <div>
                  <Tasks cluster={cluster} />
                </div>
              </Stack>
            </Panel>
            <WarningList title="Advice" warnings={warnings.filter(({ advice }) => advice)} />
            <Traffic />
          </>
        )}
      </Stack>
    </>
  );
}
