// SPDX-License-Identifier: Apache-2.0

import { Button, Checkbox, Group, Stack, Text, TextInput } from "@mantine/core";
import { modals } from "@mantine/modals";
import { notifications } from "@mantine/notifications";
import { useState } from "react";
import { deleteSelection, type Refusal, type Selection } from "../s3/deletion";
import { ErrorAlert, formatCount, useClosed } from "../ui";
import { useChange, useVersioning } from "./queries";
import { LISTED_MAX, Refusals, Targets } from "./SelectionParts";
import { useUndoNotice } from "./undo/window";

interface Props {
  bucket: string;
  selection: Selection;
  onDeleted?: () => void;
}

/** Asks, deletes and shows the progress. Closing the dialog stops after the current batch. */
export function openDelete(bucket: string, selection: Selection, onDeleted?: () => void) {
  const children = <DeleteDialog bucket={bucket} selection={selection} onDeleted={onDeleted} />;
  modals.open({ title: "Delete objects", closeOnClickOutside: false, children });
}

function DeleteDialog({ bucket, selection, onDeleted }: Props) {
  const versioning = useVersioning(bucket);
  const notice = useUndoNotice(bucket);
  const [allVersions, setAllVersions] = useState(selection.onlyDeleted ?? false);
  const [typed, setTyped] = useState("");
  const [progress, setProgress] = useState({ deleted: 0, refused: 0, examples: [] as Refusal[] });
  const closed = useClosed();
  const noun = allVersions ? "version" : "object";

  const run = useChange(async () => {
    let total: typeof progress = { deleted: 0, refused: 0, examples: [] };
    setProgress(total);
    const onBatch = (deleted: number, refusals: Refusal[]) => {
      const examples = [...total.examples, ...refusals].slice(0, LISTED_MAX);
      total = { deleted: total.deleted + deleted, refused: total.refused + refusals.length, examples };
      setProgress(total);
    };
    try {
      await deleteSelection(bucket, selection, { allVersions, signal: closed, onBatch });
    } finally {
      if (closed.aborted) notifications.show({ message: `Stopped after ${formatCount(total.deleted, noun)}` });
    }
    if (total.refused > 0 || closed.aborted) return;
    notifications.show({ message: `Deleted ${formatCount(total.deleted, noun)}` });
    modals.closeAll();
    onDeleted?.();
  });

  const wholeBucket = selection.prefixes.includes("");
  return (
    <Stack gap="sm">
      <Targets bucket={bucket} selection={selection} />
      {versioning.data !== "Off" && !versioning.isPending && (
        <Checkbox
          label="Delete all versions permanently"
          checked={allVersions}
          disabled={run.isPending || selection.onlyDeleted}
          onChange={(event) => setAllVersions(event.target.checked)}
        />
      )}
      <Text size="sm" c="dimmed">
        {versioning.data === "Enabled" && !allVersions
          ? "The bucket is versioned, so you can restore these objects under “Deleted data”."
          : versioning.data === "Off" || allVersions
            ? notice
            : versioning.isPending || `Objects that have no version id are removed. ${notice}`}
      </Text>
      {wholeBucket && (
        <TextInput label="Type the bucket's name to confirm" value={typed} onChange={(e) => setTyped(e.target.value)} />
      )}
      <Refusals title={`${formatCount(progress.refused, noun)} could not be deleted`} refusals={progress.examples} />
      <ErrorAlert error={run.error} />
      <Group justify="flex-end" gap="xs">
        <Text size="sm" c="dimmed" mr="auto" role="status">
          {!run.isIdle && `${formatCount(progress.deleted)} deleted`}
        </Text>
        <Button variant="default" data-autofocus onClick={() => modals.closeAll()}>
          {run.isPending ? "Stop" : "Cancel"}
        </Button>
        <Button
          color="red"
          loading={run.isPending}
          disabled={wholeBucket && typed !== bucket}
          onClick={() => run.mutate()}
        >
          Delete
        </Button>
      </Group>
    </Stack>
  );
}
