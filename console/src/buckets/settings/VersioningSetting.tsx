// SPDX-License-Identifier: Apache-2.0

import { Switch } from "@mantine/core";
import { Loaded } from "../../access/forms/Loaded";
import { useSession } from "../../api";
import { putVersioning } from "../../s3/buckets";
import { confirm, ErrorAlert, Panel } from "../../ui";
import { useBucketLock, useChange, useVersioning } from "../queries";

const DESCRIPTIONS = {
  Off: "Off. Objects that are replaced or deleted are lost once the undo window has passed.",
  Enabled: "Enabled. Every version takes its full size until you or a lifecycle rule delete it.",
  Suspended: "Suspended. Existing versions stay, but new objects are not versioned.",
};

export function VersioningSetting({ bucket }: { bucket: string }) {
  const { read_only } = useSession();
  const versioning = useVersioning(bucket);
  const locked = useBucketLock(bucket).data?.enabled;
  const change = useChange((enable: boolean) => putVersioning(bucket, enable ? "Enabled" : "Suspended"));
  const toggle = async (enable: boolean) => {
    const message = "You can suspend versioning later, but the bucket cannot become unversioned again.";
    const question = { title: "Enable versioning?", message, action: "Enable", danger: false };
    if (versioning.data !== "Off" || (await confirm(question))) change.mutate(enable);
  };
  return (
    <Panel title="Versioning">
      <Loaded query={versioning}>
        {(status) => (
          <Switch
            label="Keep versions"
            description={locked ? "Enabled, as object lock requires." : DESCRIPTIONS[status]}
            checked={status === "Enabled"}
            disabled={read_only || locked}
            onChange={(event) => toggle(event.target.checked)}
          />
        )}
      </Loaded>
      <ErrorAlert error={change.error} />
    </Panel>
  );
}
