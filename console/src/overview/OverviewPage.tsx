// SPDX-License-Identifier: Apache-2.0

import "./overview.css";

import { Anchor, Stack } from "@mantine/core";
import { Link } from "react-router-dom";
import { useSession } from "../api";
import { Pending } from "../cluster/Pending";
import { Tasks } from "../cluster/Tasks";
import { useCluster } from "../cluster/useCluster";
import { DiskMap } from "../disks/DiskMap";
import { Sources } from "../replication/Sources";
import { PageHeader, Panel } from "../ui";
import { Capacity } from "./Capacity";
import { Traffic } from "./Traffic";
import { Verdict } from "./Verdict";
import { WarningList } from "./WarningList";
import { warningsOf } from "./warnings";

export function OverviewPage() {
  const { cluster, error } = useCluster();
  const { s3_url } = useSession();
  return (
    <>
      <PageHeader title="Overview" description={`S3 endpoint ${s3_url}`} />
      <Stack>
        <Pending status={cluster?.status} error={error} />
        {cluster && (
          <>
            <Verdict status={cluster.status} />
            <WarningList warnings={warningsOf(cluster.status)} />
            <Sources status={cluster.status.replication} />
            <div className="overview-row">
              <Capacity cluster={cluster} />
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
            </div>
            <Traffic />
          </>
        )}
      </Stack>
    </>
  );
}
