// SPDX-License-Identifier: Apache-2.0

import { Button, Group, Text } from "@mantine/core";
import { useNavigate } from "react-router";
import { deleteBucket } from "../../s3/buckets";
import { confirm, ErrorAlert, Panel } from "../../ui";
import { openDelete } from "../DeleteDialog";
import { useChange, useUsage } from "../queries";
import { useUndoNotice } from "../undo/window";

export function DeleteBucket({ bucket }: { bucket: string }) {
  const navigate = useNavigate();
  const notice = useUndoNotice(bucket);
  const hasForks = Boolean(useUsage(bucket).data?.[0]?.forks.length);
  const remove = useChange(async () => {
    await deleteBucket(bucket);
    navigate("/buckets");
  });
  const ask = async () => {
    const message = `This deletes ${bucket} with its settings. ${notice} Incomplete uploads are lost.`;
    if (await confirm({ title: "Delete this bucket?", message, action: "Delete" })) remove.mutate();
  };
  return (
    <Panel title="Delete">
      <Text size="sm" c="dimmed" mb="sm">
        A bucket can be deleted only when it has no objects and no versions.
        {hasForks && " Remove or detach its forks first."}
      </Text>
      <ErrorAlert error={remove.error} />
      <Group gap="xs">
        <Button
          size="xs"
          variant="outline"
          color="red"
          onClick={() => openDelete(bucket, { keys: [], prefixes: [""] }, remove.reset)}
        >
          Empty bucket
        </Button>
        <Button size="xs" variant="outline" color="red" disabled={hasForks} loading={remove.isPending} onClick={ask}>
          Delete bucket
        </Button>
      </Group>
    </Panel>
  );
}
