// SPDX-License-Identifier: Apache-2.0

import { Alert, Anchor, Button, Group, List, Text } from "@mantine/core";
import { IconGitFork, IconPlus } from "@tabler/icons-react";
import { Link, useNavigate } from "react-router";
import { Loaded } from "../../access/forms/Loaded";
import { Paged } from "../../access/forms/Paged";
import { callAdmin, useSession } from "../../api";
import type { Fork } from "../../api/admin_types";
import { confirm, notifyError, Panel } from "../../ui";
import { Name } from "../Name";
import { bucketPath } from "../paths";
import { useChange, useUsage } from "../queries";
import { openCreateFork } from "./CreateFork";
import { openDetachFork } from "./DetachFork";
import { momentText } from "./views";

export function BucketLink({ name }: { name: string }) {
  return (
    <Anchor component={Link} to={bucketPath(name)} inherit fw={600}>
      <Name>{name}</Name>
    </Anchor>
  );
}

/** The parent, and the state of it that the fork started with. */
export function ForkOrigin({ fork }: { fork: Fork }) {
  return (
    <>
      <BucketLink name={fork.parent} />
      {(fork.snapshot || fork.at_unix_ms !== undefined) && ` ${momentText(fork)}`}
    </>
  );
}

/** The top of a fork's page. */
export function ForkBanner({ fork }: { fork: Fork }) {
  const admin = useSession().role === "admin";
  const navigate = useNavigate();
  // Object lock rules out a removal by force.
  const locked = useUsage(fork.name).data?.[0]?.object_lock;
  const removal = useChange(async () => {
    await callAdmin("RemoveBucket", { bucket: fork.name, force: true }).then(() => navigate("/buckets"), notifyError);
  });
  const remove = async () => {
    const message = `This deletes ${fork.name} with all its objects, versions and settings. ${fork.parent} is not affected.`;
    if (await confirm({ title: "Remove this fork?", message, action: "Remove" })) removal.mutate();
  };
  return (
    <Alert color="blue" role="region" aria-label="Fork" icon={<IconGitFork />} mb="md">
      <Group justify="space-between" gap="xs" align="flex-start">
        <div className="wrap">
          A fork of <ForkOrigin fork={fork} />. It has no snapshots, views, forks or replication until it is detached.
        </div>
        {admin && (
          <Group gap="xs">
            <Button size="compact-sm" variant="default" onClick={() => openDetachFork(fork)}>
              Detach…
            </Button>
            {!locked && (
              <Button size="compact-sm" variant="default" loading={removal.isPending} onClick={remove}>
                Remove fork
              </Button>
            )}
          </Group>
        )}
      </Group>
    </Alert>
  );
}

/** The forks of `bucket`. */
export function Forks({ bucket }: { bucket: string }) {
  const admin = useSession().role === "admin";
  const create = (
    <Button size="xs" variant="default" leftSection={<IconPlus size={14} />} onClick={() => openCreateFork(bucket)}>
      Create fork
    </Button>
  );
  return (
    <Panel title="Forks" aside={admin && create}>
      <Text size="sm" c="dimmed" mb="sm">
        A fork is a writable bucket that starts with this bucket's objects, without copying them.
      </Text>
      <Loaded query={useUsage(bucket)}>
        {([usage]) => (
          <Paged items={usage?.forks ?? []} plural="forks" textsOf={(name) => [name]} pageSize={10}>
            {(shown) => (
              <List size="sm">
                {shown.map((name) => (
                  <List.Item key={name}>
                    <BucketLink name={name} />
                  </List.Item>
                ))}
              </List>
            )}
          </Paged>
        )}
      </Loaded>
    </Panel>
  );
}
