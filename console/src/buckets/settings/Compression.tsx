// SPDX-License-Identifier: Apache-2.0

import { NativeSelect } from "@mantine/core";
import { Loaded } from "../../access/forms/Loaded";
import { saveAdmin, useSession } from "../../api";
import type { Bucket } from "../../api/admin_types";
import { useLiveCall } from "../../cluster/queries";
import { ErrorAlert, Panel } from "../../ui";
import { useChange, useUsage } from "../queries";

export function Compression({ bucket }: { bucket: string }) {
  const admin = useSession().role === "admin";
  const store = useLiveCall("GetSettings", {}, { slowdown: () => 15 }).data;
  const inherited = store ? ` (${store.compression === "COMPRESSION_ON" ? "on" : "off"})` : "";
  const change = useChange(([edited, compression]: [Bucket, string]) =>
    saveAdmin("SetBucketCompression", edited, { bucket, compression }),
  );
  return (
    <Panel title="Compression">
      <Loaded query={useUsage(bucket)}>
        {([usage]) => (
          <NativeSelect
            label="Compress new objects"
            description="Encrypted objects are never compressed. Sizes and usage are those before compression."
            data={[
              { value: "default", label: `Follow the store${inherited}` },
              { value: "on", label: "On" },
              { value: "off", label: "Off" },
            ]}
            value={change.isPending ? change.variables[1] : (usage?.compression ?? "default")}
            disabled={!admin || change.isPending}
            onChange={(event) => usage && change.mutate([usage, event.target.value])}
          />
        )}
      </Loaded>
      <ErrorAlert error={change.error} />
    </Panel>
  );
}
