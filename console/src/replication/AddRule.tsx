// SPDX-License-Identifier: Apache-2.0

import { Anchor, Checkbox, Text, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { modals } from "@mantine/modals";
import { useState } from "react";
import { Choice } from "../access/forms/Choice";
import { DialogButtons } from "../access/forms/DialogButtons";
import { Form } from "../access/forms/Form";
import { Loaded } from "../access/forms/Loaded";
import { useBucketNames, without } from "../access/queries";
import { callAdmin } from "../api";
import { useUsage } from "../buckets/queries";
import { notifyWarnings } from "../ui";
import { openDestination } from "./DestinationForm";
import { useDestinations, useReplicationChange, useRules } from "./queries";

// No bucket has this name.
const ALL = "*";

/** For `bucket`, or for one that the user chooses. */
export function openAddRule(bucket?: string) {
  modals.open({ title: "Add a replication rule", children: <AddRule bucket={bucket} /> });
}

function AddRule({ bucket }: { bucket?: string }) {
  const addDestination = () => {
    modals.closeAll();
    openDestination(undefined, () => openAddRule(bucket));
  };
  return (
    <Loaded query={useDestinations()}>
      {({ destinations }) =>
        destinations.length > 0 ? (
          <RuleForm fixed={bucket} destinations={destinations.map(({ name }) => name)} />
        ) : (
          <Text size="sm">
            A rule needs a store to copy to.{" "}
            <Anchor component="button" inherit onClick={addDestination}>
              Add a destination first.
            </Anchor>
          </Text>
        )
      }
    </Loaded>
  );
}

function BucketChoice(props: { value: string; onChange: (bucket: string) => void }) {
  const forks = useUsage().data?.flatMap(({ name, fork }) => (fork ? name : []));
  const names = without(useBucketNames().data ?? [], forks ?? []);
  return <Choice label="Bucket" data={[{ value: ALL, label: "All buckets, also later ones" }, ...names]} {...props} />;
}

function RuleForm({ fixed, destinations }: { fixed?: string; destinations: string[] }) {
  const [bucket, setBucket] = useState(fixed ?? ALL);
  const [destination, setDestination] = useState(destinations[0] ?? "");
  const [remoteBucket, setRemoteBucket] = useInputState("");
  const [prefix, setPrefix] = useInputState("");
  const [existing, setExisting] = useInputState(true);
  const [permanentDeletes, setPermanentDeletes] = useInputState(false);
  const remote = remoteBucket.trim() || bucket;
  const replaces = useRules(fixed).data?.targets.some(
    (old) =>
      old.rules.length > 0 && old.bucket === bucket && old.destination === destination && old.remote_bucket === remote,
  );
  const add = useReplicationChange(async () => {
    const source = bucket === ALL ? { all: true } : { bucket, remote_bucket: remote, prefixes: prefix ? [prefix] : [] };
    const request = { ...source, destination, only_new: !existing, permanent_deletes: permanentDeletes };
    const { warnings } = await callAdmin("AddReplication", request, { "--prefix": "Prefix" });
    modals.closeAll();
    notifyWarnings(warnings);
  });
  return (
    <Form onSubmit={add.mutate}>
      {!fixed && <BucketChoice value={bucket} onChange={setBucket} />}
      <Choice label="Destination" data={destinations} value={destination} onChange={setDestination} />
      {bucket === ALL ? (
        <Text size="sm" c="dimmed">
          Buckets keep their names. Another Ballast also gets the users, keys, policies and bucket settings.
        </Text>
      ) : (
        <>
          <TextInput
            label="Remote bucket"
            description="It is created if it does not exist."
            placeholder={bucket}
            autoCapitalize="none"
            value={remoteBucket}
            onChange={setRemoteBucket}
          />
          <TextInput label="Prefix" placeholder="All keys" autoCapitalize="none" value={prefix} onChange={setPrefix} />
        </>
      )}
      <Checkbox label="Copy existing objects" checked={existing} onChange={setExisting} />
      <Checkbox
        label="Send permanent deletes"
        description="Deletions then destroy data at the destination too, so a stolen key of this store can empty the copy."
        checked={permanentDeletes}
        onChange={setPermanentDeletes}
      />
      {replaces && <Text size="sm">This replaces the bucket's present rules for that remote bucket.</Text>}
      <DialogButtons action={replaces ? "Replace" : "Add"} mutation={add} />
    </Form>
  );
}
