// SPDX-License-Identifier: Apache-2.0

import { NativeSelect } from "@mantine/core";
import { Loaded } from "../../access/forms/Loaded";
import { saveAdmin, useSession } from "../../api";
import type { Bucket } from "../../api/admin_types";
import { STORAGE_CLASSES } from "../../s3/lifecycle";
import { ErrorAlert, Panel } from "../../ui";
import { useChange, useUsage } from "../queries";

export function DefaultClass({ bucket }: { bucket: string }) {
  const admin = useSession().role === "admin";
  const change = useChange(([edited, storage_class]: [Bucket, string]) =>
    saveAdmin("SetBucketClass", edited, { bucket, storage_class }),
  );
  return (
    <Panel title="Storage class">
      <Loaded query={useUsage(bucket)}>
        {([usage]) => (
          <NativeSelect
            label="Class of new objects"
            description="An upload can name another class. Stored objects keep theirs."
            data={STORAGE_CLASSES}
            value={change.isPending ? change.variables[1] : (usage?.storage_class ?? "STANDARD")}
            disabled={!admin || change.isPending}
            onChange={(event) => usage && change.mutate([usage, event.target.value])}
          />
        )}
      </Loaded>
      <ErrorAlert error={change.error} />
    </Panel>
  );
}
