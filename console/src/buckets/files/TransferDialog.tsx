// SPDX-License-Identifier: Apache-2.0

import { Alert, Button, Fieldset, Group, Stack, Text, TextInput } from "@mantine/core";
import { modals } from "@mantine/modals";
import { notifications } from "@mantine/notifications";
import { type FocusEvent, useState } from "react";
import { Form } from "../../access/forms/Form";
import type { Selection } from "../../s3/deletion";
import {
  findMerges,
  findNameClash,
  objectionTo,
  type Progress,
  REFUSALS_MAX,
  runTransfer,
  type Step,
  type Transfer,
} from "../../s3/transfer";
import { ErrorAlert, formatCount, useClosed, useUnsaved } from "../../ui";
import { directoryOf, nameOf, typedDirectory } from "../paths";
import { useChange, useRights, useVersioning } from "../queries";
import { Refusals, Targets } from "../SelectionParts";
import { useUndoNotice } from "../undo/window";
import { DestinationFields } from "./DestinationFields";

const RENDER_INTERVAL_MS = 250;
const PARTICIPLES = { Rename: "renamed", Move: "moved", Copy: "copied" };
type Action = keyof typeof PARTICIPLES;

interface Props {
  action: Action;
  bucket: string;
  /** Keys, and directories with their final slash. */
  sources: string[];
  onDone: () => void;
}

/** Asks for the destination, and shows the progress. Closing the dialog stops after the objects in flight. */
export function openTransfer(action: Action, bucket: string, { keys, prefixes }: Selection, onDone: () => void) {
  // The marker of a directory goes only with that directory.
  const sources = [...prefixes, ...keys.filter((key) => !key.endsWith("/"))];
  if (sources.length === 0) return void notifications.show({ message: "Select the directory instead of its marker." });
  const children = <TransferDialog action={action} bucket={bucket} sources={sources} onDone={onDone} />;
  modals.open({ title: action, closeOnClickOutside: false, children });
}

/** As in a desktop's file manager, typing keeps the extension. */
function selectStem({ target }: FocusEvent<HTMLInputElement>) {
  const dot = target.value.lastIndexOf(".");
  target.setSelectionRange(0, dot > 0 ? dot : target.value.length);
}

const nothingYet = (): Progress => ({ done: 0, conflicts: [], refusals: [] });

function TransferDialog({ action, bucket, sources, onDone }: Props) {
  const [first = ""] = sources;
  const parent = directoryOf(first.slice(0, -1));
  const oldName = nameOf(first).replace(/\/$/, "");
  const [name, setName] = useState(oldName);
  const { write } = useRights(bucket);
  const [destination, setDestination] = useState(write ? { bucket, directory: parent } : { bucket: "", directory: "" });
  const [merges, setMerges] = useState<string[]>([]);
  const [progress, setProgress] = useState(nothingYet);
  const [running, setRunning] = useState(false);
  const closed = useClosed();
  const versioned = useVersioning(bucket).data === "Enabled";
  const participle = PARTICIPLES[action];
  useUnsaved(running && `Some objects have not been ${participle} yet.`);

  const directory = action === "Rename" ? parent : typedDirectory(destination.directory);
  const newNameOf = (from: string) =>
    sources.length > 1 || name === oldName ? nameOf(from) : name.trim() + (from.endsWith("/") ? "/" : "");
  const steps = sources.map((from) => ({ from, to: directory + newNameOf(from) }));
  const transfer: Transfer = { bucket, toBucket: destination.bucket, steps, moves: action !== "Copy" };

  const finish = (done: number) => {
    notifications.show({ message: `${formatCount(done, "object")} ${participle}` });
    modals.closeAll();
    onDone();
  };
  const run = useChange(async (answer: { merging?: boolean; replacing?: Step[] }) => {
    const { merging, replacing } = answer;
    if (name !== oldName && (name.includes("/") || /^\.{0,2}$/.test(name.trim())))
      throw new Error("A name must not be empty, “.” or “..”, or contain a slash.");
    const inspects = !merging && !replacing && !objectionTo(transfer);
    const clash = inspects && (await findNameClash(transfer));
    if (clash) throw new Error(clash);
    const existing = inspects ? await findMerges(transfer) : [];
    setMerges(existing);
    if (existing.length > 0) return;
    const total = replacing ? { ...progress, conflicts: [], refusals: [...progress.refusals] } : nothingYet();
    const show = () => setProgress({ ...total });
    const timer = setInterval(show, RENDER_INTERVAL_MS);
    show();
    setRunning(true);
    try {
      await runTransfer(transfer, total, { replacing, signal: closed });
    } finally {
      clearInterval(timer);
      show();
      setRunning(false);
      if (closed.aborted)
        notifications.show({ message: `Stopped: ${formatCount(total.done, "object")} ${participle}` });
    }
    if (total.conflicts.length + total.refusals.length === 0 && !closed.aborted) finish(total.done);
  });
  // An answer applies only to the destination that it was asked about.
  const edited =
    <Value,>(set: (value: Value) => void) =>
    (value: Value) => {
      set(value);
      setMerges([]);
      setProgress(nothingYet());
      run.reset();
    };

  const { done, conflicts, refusals } = progress;
  const gaveUp = refusals.length >= REFUSALS_MAX;
  const asksToReplace = conflicts.length > 0 && !running && !run.error && !gaveUp;
  const isDirectory = (key: string) => key.endsWith("/");
  return (
    <Form onSubmit={() => run.isPending || run.mutate({})}>
      <Targets
        bucket={bucket}
        selection={{ prefixes: sources.filter(isDirectory), keys: sources.filter((key) => !isDirectory(key)) }}
      />
      <Fieldset variant="unstyled" disabled={running}>
        <Stack gap="sm">
          {action !== "Rename" && <DestinationFields value={destination} onChange={edited(setDestination)} />}
          {sources.length === 1 && (
            <TextInput
              label="Name"
              data-autofocus={action === "Rename" || undefined}
              autoCapitalize="none"
              value={name}
              onFocus={selectStem}
              onChange={({ target }) => edited(setName)(target.value)}
            />
          )}
        </Stack>
      </Fieldset>
      <Text size="xs" c="dimmed">
        Metadata, tags and encryption are kept, but not ACLs and locks.
        {versioned && " Earlier versions stay under the old name."}
      </Text>
      {merges.length > 0 && (
        <Question
          title="The destination has this directory already"
          bucket={destination.bucket}
          keys={merges}
          text="You are asked before any object in it is replaced."
          onCancel={() => modals.closeAll()}
          cancel="Do not merge"
          action="Merge"
          onConfirm={() => run.mutate({ merging: true })}
        />
      )}
      {asksToReplace && (
        <Replace
          bucket={destination.bucket}
          conflicts={conflicts}
          onSkip={() => (refusals.length > 0 ? setProgress({ ...progress, conflicts: [] }) : finish(done))}
          onReplace={() => run.mutate({ replacing: conflicts })}
        />
      )}
      <Refusals
        title={`${formatCount(refusals.length, "object")} could not be ${participle}${gaveUp ? ", so the rest was not tried" : ""}`}
        refusals={refusals}
      />
      <ErrorAlert error={run.error} />
      <Group justify="flex-end" gap="xs">
        <Text size="sm" c="dimmed" mr="auto" role="status">
          {(running || done > 0) && `${formatCount(done)} ${participle}`}
        </Text>
        <Button variant="default" onClick={() => modals.closeAll()}>
          {running ? "Stop" : done > 0 ? "Close" : "Cancel"}
        </Button>
        <Button type="submit" loading={run.isPending} disabled={asksToReplace || merges.length > 0}>
          {action}
        </Button>
      </Group>
    </Form>
  );
}

interface QuestionProps {
  title: string;
  bucket: string;
  keys: string[];
  text: string;
  cancel: string;
  action: string;
  onCancel: () => void;
  onConfirm: () => void;
}

/** The focus goes to the answer that changes nothing. */
function Question({ title, bucket, keys, text, cancel, action, onCancel, onConfirm }: QuestionProps) {
  return (
    <Alert color="orange" title={title}>
      <Targets bucket={bucket} selection={{ keys, prefixes: [] }} />
      <Text size="sm" my="xs">
        {text}
      </Text>
      <Group gap="xs">
        <Button size="xs" variant="default" autoFocus onClick={onCancel}>
          {cancel}
        </Button>
        <Button size="xs" variant="default" onClick={onConfirm}>
          {action}
        </Button>
      </Group>
    </Alert>
  );
}

function Replace(props: { bucket: string; conflicts: Step[]; onSkip: () => void; onReplace: () => void }) {
  const { bucket, conflicts, onSkip, onReplace } = props;
  const versioned = useVersioning(bucket).data === "Enabled";
  const notice = useUndoNotice(bucket);
  return (
    <Question
      title={`The destination has ${formatCount(conflicts.length, "object")} of the same name`}
      bucket={bucket}
      keys={conflicts.map(({ to }) => to)}
      text={
        versioned ? "A replaced object stays as an earlier version." : `Replacing removes what is there now. ${notice}`
      }
      cancel="Skip"
      action="Replace"
      onCancel={onSkip}
      onConfirm={onReplace}
    />
  );
}
