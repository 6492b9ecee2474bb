// SPDX-License-Identifier: Apache-2.0

import { Button, Drawer, Stack } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { IconPlus, IconScale } from "@tabler/icons-react";
import { useState } from "react";
import { useNavigate, useParams } from "react-router";
import { useIsStore } from "../access/queries";
import { callAdmin, useSession } from "../api";
import type { Machine } from "../cluster/machines";
import { isWorthShowing } from "../cluster/masterGroups";
import { Pending } from "../cluster/Pending";
import { useClusterChange } from "../cluster/queries";
import { Tasks } from "../cluster/Tasks";
import { useCluster } from "../cluster/useCluster";
import { formatCount, notifyError, PageHeader, Panel, useDialogOpen } from "../ui";
import { ClassesPanel } from "./ClassesPanel";
import { DiskDetails } from "./DiskDetails";
import { InviteDialog } from "./InviteDialog";
import { MachineList } from "./MachineList";
import { MasterGroupsPanel } from "./MasterGroupsPanel";
import { type Removal, RemoveDialog } from "./RemoveDialog";

function RebalanceButton({ running }: { running: boolean }) {
  const change = useClusterChange(() => callAdmin(running ? "StopRebalance" : "StartRebalance"));
  const toggle = () =>
    change.mutate(undefined, {
      onSuccess: () => notifications.show({ message: running ? "Rebalancing stops." : "Rebalancing was requested." }),
      onError: (error) => notifyError(error),
    });
  return (
    <Button variant="default" leftSection={<IconScale size={16} />} loading={change.isPending} onClick={toggle}>
      {running ? "Stop rebalancing" : "Rebalance"}
    </Button>
  );
}

export function DisksPage() {
  const { cluster, error } = useCluster();
  const admin = useSession().role === "admin";
  const isStore = useIsStore();
  const navigate = useNavigate();
  const { id } = useParams();
  const [inviting, setInviting] = useState(false);
  const [removal, setRemoval] = useState<Removal>();
  const dialogOpen = useDialogOpen(Boolean(removal));
  const selected = cluster?.disks.find((disk) => disk.id === id);
  // Only a ballastd can be joined; the separate programs are added by starting them.
  const invitable = cluster?.status.members.some((member) => member.status?.node_storage);
  const masterGroups = cluster?.status.master_groups;
  const removeMachine = ({ name }: Machine) => setRemoval({ kind: "machine", id: name, name });
  return (
    <>
      <PageHeader
        title="Machines and disks"
        description={
          cluster &&
          cluster.disks.length > 0 &&
          `${formatCount(cluster.disks.length, "disk")} on ${formatCount(cluster.machines.length, "machine")}`
        }
      >
        {admin && cluster && <RebalanceButton running={cluster.tasks.some((task) => task.kind === "rebalance")} />}
        {admin && invitable && (
          <Button
            leftSection={<IconPlus size={16} />}
            disabled={!isStore}
            title={isStore ? undefined : "Only a key of the store's own account can add a machine."}
            onClick={() => setInviting(true)}
          >
            Add a machine
          </Button>
        )}
      </PageHeader>
      <Stack>
        <Pending status={cluster?.status} error={error} />
        {cluster && (
          <>
            <Panel title="Background work">
              <Tasks cluster={cluster} />
            </Panel>
            {masterGroups && isWorthShowing(masterGroups) && <MasterGroupsPanel view={masterGroups} />}
            <MachineList
              cluster={cluster}
              onRemove={admin && cluster.machines.length > 1 ? removeMachine : undefined}
            />
            <ClassesPanel />
          </>
        )}
      </Stack>
      <Drawer
        opened={Boolean(selected)}
        onClose={() => navigate("/disks")}
        title={selected?.name}
        closeOnEscape={!dialogOpen}
      >
        {cluster && selected && (
          <DiskDetails
            key={selected.id}
            disk={selected}
            cluster={cluster}
            onRemove={() => setRemoval({ kind: "disk", id: selected.id, name: selected.name })}
          />
        )}
      </Drawer>
      {removal && <RemoveDialog removal={removal} onClose={() => setRemoval(undefined)} />}
      {inviting && <InviteDialog first={cluster?.machines.length === 1} onClose={() => setInviting(false)} />}
    </>
  );
}
