// SPDX-License-Identifier: Apache-2.0

import { Anchor, Button, Menu, Table, Text, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { modals } from "@mantine/modals";
import { IconPlus } from "@tabler/icons-react";
import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { DialogButtons } from "../../access/forms/DialogButtons";
import { Form } from "../../access/forms/Form";
import { Loaded } from "../../access/forms/Loaded";
import { Paged } from "../../access/forms/Paged";
import { RowMenu } from "../../access/forms/RowMenu";
import { callAdmin, useSession } from "../../api";
import type { Snapshot } from "../../api/admin_types";
import { confirm, ErrorAlert, formatBytes, formatCount, formatExactTime, Panel } from "../../ui";
import { bucketPath } from "../paths";
import { BUCKETS, useChange, useViews } from "../queries";
import { openRewind } from "../undo/Rewind";
import { openCreateFork } from "./CreateFork";
import { BucketLink } from "./Forks";

export function Snapshots({ bucket }: { bucket: string }) {
  const admin = useSession().role === "admin";
  const views = useViews().data ?? [];
  const snapshots = useQuery({
    queryKey: [BUCKETS, bucket, "snapshots"],
    queryFn: async () => (await callAdmin("ListSnapshots", { bucket })).snapshots.toReversed(),
  });
  const removal = useChange((name: string) => callAdmin("RemoveSnapshot", { bucket, name }));
  const remove = async ({ name }: Snapshot) => {
    const listed = views.filter((view) => view.bucket === bucket && view.snapshot === name).map((view) => view.name);
    const message = `Lifecycle rules and deletions can then remove the versions that only ${name} keeps. ${
      listed.length > 0 ? `Its listed views are removed too: ${listed.join(", ")}. ` : ""
    }This cannot be undone.`;
    if (await confirm({ title: "Remove this snapshot?", message, action: "Remove" })) removal.mutate(name);
  };

  const row = (snapshot: Snapshot) => (
    <Table.Tr key={snapshot.name}>
      <Table.Td className="wrap">
        <Anchor component={Link} to={bucketPath(snapshot.view)} size="sm" fw={600}>
          {snapshot.name}
        </Anchor>
        <Text size="xs" c="dimmed">
          {formatExactTime(snapshot.created_unix_ms)}
        </Text>
        {snapshot.fork && (
          <Text size="xs" c="dimmed">
            Kept for the fork <BucketLink name={snapshot.fork} />
          </Text>
        )}
      </Table.Td>
      <Table.Td className="fit-cell" ta="right">
        {formatBytes(snapshot.held_bytes)}
        <Text size="xs" c="dimmed">
          {formatCount(snapshot.held_versions, "version")}
        </Text>
      </Table.Td>
      {admin && (
        <RowMenu name={snapshot.name}>
          <Menu.Item onClick={() => openRewind({ bucket, snapshot: snapshot.name })}>Rewind to it…</Menu.Item>
          <Menu.Item onClick={() => openCreateFork(bucket, snapshot.name)}>Fork…</Menu.Item>
          {!snapshot.fork && (
            <Menu.Item color="red" onClick={() => remove(snapshot)}>
              Remove
            </Menu.Item>
          )}
        </RowMenu>
      )}
    </Table.Tr>
  );

  const create = (
    <Button
      size="xs"
      variant="default"
      leftSection={<IconPlus size={14} />}
      onClick={() => modals.open({ title: "Create a snapshot", children: <CreateSnapshot bucket={bucket} /> })}
    >
      Create snapshot
    </Button>
  );
  return (
    <Panel title="Snapshots" aside={admin && create}>
      <Text size="sm" c="dimmed" mb="sm">
        A snapshot keeps the versions that it shows from being deleted. “Holds” counts those that are no longer current,
        which several snapshots can share.
      </Text>
      <ErrorAlert error={removal.error} />
      <Loaded query={snapshots}>
        {(all) => (
          <Paged items={all} plural="snapshots" textsOf={({ name, fork }) => [name, fork]}>
            {(shown) => (
              <Table aria-label="Snapshots" horizontalSpacing={4}>
                <Table.Thead>
                  <Table.Tr>
                    <Table.Th>Name</Table.Th>
                    <Table.Th ta="right">Holds</Table.Th>
                    {admin && <Table.Th aria-label="Actions" />}
                  </Table.Tr>
                </Table.Thead>
                <Table.Tbody>{shown.map(row)}</Table.Tbody>
              </Table>
            )}
          </Paged>
        )}
      </Loaded>
    </Panel>
  );
}

function CreateSnapshot({ bucket }: { bucket: string }) {
  const [name, setName] = useInputState("");
  const create = useChange(async () => {
    await callAdmin("CreateSnapshot", { bucket, name: name.trim() }, { NAME: "Name" });
    modals.closeAll();
  });
  return (
    <Form onSubmit={create.mutate}>
      <TextInput
        label="Name"
        description="Lowercase letters, digits and hyphens. Leave it empty to use the time."
        data-autofocus
        autoCapitalize="none"
        value={name}
        onChange={setName}
      />
      <DialogButtons action="Create" mutation={create} />
    </Form>
  );
}
