// SPDX-License-Identifier: Apache-2.0

import { Anchor, Menu, Table, Text, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { modals } from "@mantine/modals";
import { Link, useNavigate } from "react-router";
import { DialogButtons } from "../../access/forms/DialogButtons";
import { Form } from "../../access/forms/Form";
import { RowMenu } from "../../access/forms/RowMenu";
import { callAdmin, useSession } from "../../api";
import type { Moment } from "../../s3/buckets";
import { confirm, notifyError, Panel } from "../../ui";
import { bucketPath } from "../paths";
import { useChange, useViews } from "../queries";
import { momentText } from "./views";

/** Returns a function that asks, and then removes the listed view of this name. */
export function useViewRemoval(onRemoved?: () => void) {
  const removal = useChange(async (name: string) => {
    await callAdmin("RemoveView", { name }).then(onRemoved, notifyError);
  });
  return async (name: string) => {
    const message = `Clients can no longer use the name ${name}. No object is deleted.`;
    if (await confirm({ title: "Remove this view?", message, action: "Remove" })) removal.mutate(name);
  };
}

/** Renders nothing if the bucket has none. */
export function ListedViews({ bucket }: { bucket: string }) {
  const admin = useSession().role === "admin";
  const views = useViews().data?.filter((view) => view.bucket === bucket);
  const remove = useViewRemoval();
  if (!views?.length) return null;
  return (
    <Panel title="Listed views">
      <Table aria-label="Listed views">
        <Table.Tbody>
          {views.map((view) => (
            <Table.Tr key={view.name}>
              <Table.Td className="wrap">
                <Anchor component={Link} to={bucketPath(view.name)} size="sm" fw={600}>
                  {view.name}
                </Anchor>
                <Text size="xs" c="dimmed">
                  {view.orphaned ? "Its bucket or snapshot no longer exists" : `This bucket ${momentText(view)}`}
                </Text>
              </Table.Td>
              {admin && (
                <RowMenu name={view.name}>
                  <Menu.Item color="red" onClick={() => remove(view.name)}>
                    Remove
                  </Menu.Item>
                </RowMenu>
              )}
            </Table.Tr>
          ))}
        </Table.Tbody>
      </Table>
    </Panel>
  );
}

export function openAddView(moment: Moment) {
  modals.open({ title: "Add to the list of buckets", children: <AddView moment={moment} /> });
}

function AddView({ moment: { bucket, at_unix_ms, snapshot } }: { moment: Moment }) {
  const navigate = useNavigate();
  const [name, setName] = useInputState("");
  const add = useChange(async () => {
    const view = await callAdmin("AddView", { name: name.trim(), bucket, at_unix_ms, snapshot }, { NAME: "Name" });
    modals.closeAll();
    navigate(bucketPath(view.name));
  });
  return (
    <Form onSubmit={add.mutate}>
      <TextInput
        label="Name"
        description="S3 clients then find this view among the buckets. Nothing is copied."
        required
        data-autofocus
        autoCapitalize="none"
        value={name}
        onChange={setName}
      />
      <DialogButtons action="Add" mutation={add} />
    </Form>
  );
}
