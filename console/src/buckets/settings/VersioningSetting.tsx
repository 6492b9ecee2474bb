// SPDX-License-Identifier: Apache-2.0

import { Switch } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Loaded } from "../../access/forms/Loaded";
import { useSession } from "../../api";
import { putVersioning } from "../../s3/buckets";
import type { Stated } from "../../s3/request";
import { confirm, ErrorAlert, Panel } from "../../ui";
import { useBucketLock, useChange, useFork, useUsage, versioningQuery } from "../queries";

const DESCRIPTIONS = {
  Off: "Off. Objects that are replaced or deleted are lost once the undo window has passed.",
  Enabled: "Enabled. Every version takes its full size until you or a lifecycle rule delete it.",
  Suspended: "Suspended. Existing versions stay, but new objects are not versioned.",
};

export function VersioningSetting({ bucket }: { bucket: string }) {
  const { read_only } = useSession();
  const versioning = useQuery(versioningQuery(bucket));
  const locked = useBucketLock(bucket).data?.enabled;
  const fork = useFork(bucket);
  const hasForks = useUsage(bucket).data?.[0]?.forks.length;
  const requiredBy = locked ? "object lock" : fork || hasForks ? "a fork" : undefined;
  const change = useChange(([edited, enable]: [Stated, boolean]) =>
    putVersioning(bucket, edited, enable ? "Enabled" : "Suspended"),
  );
  const toggle = async (edited: Stated, enable: boolean) => {
    const message = "You can suspend versioning later, but the bucket cannot become unversioned again.";
    const question = { title: "Enable versioning?", message, action: "Enable", danger: false };
    if (versioning.data?.status !== "Off" || (await confirm(question))) change.mutate([edited, enable]);
  };
  return (
    <Panel title="Versioning">
      <Loaded query={versioning}>
        {({ status, ...edited }) => (
          <Switch
            label="Keep versions"
            description={requiredBy ? `Enabled, as ${requiredBy} requires.` : DESCRIPTIONS[status]}
            checked={status === "Enabled"}
            disabled={read_only || requiredBy !== undefined}
            onChange={(event) => toggle(edited, event.target.checked)}
          />
        )}
      </Loaded>
      <ErrorAlert error={change.error} />
    </Panel>
  );
}
