// SPDX-License-Identifier: Apache-2.0

import { NativeSelect } from "@mantine/core";
import { Loaded } from "../../access/forms/Loaded";
import { callAdmin, useSession } from "../../api";
import { useLiveCall } from "../../cluster/queries";
import { ErrorAlert, Panel } from "../../ui";
import { useChange, useUsage } from "../queries";

export function Compression({ bucket }: { bucket: string }) {
  const admin = useSession().role === "admin";
  const store = useLiveCall("GetSettings", {}, { slowdown: () => 15 }).data;
  const inherited = store ? ` (${store.compression === "COMPRESSION_ON" ? "on" : "off"})` : "";
  const change = useChange((compression: string) => callAdmin("SetBucketCompression", { bucket, compression }));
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
            value={change.isPending ? change.variables : (usage?.compression ?? "default")}
            disabled={!admin}
            onChange={(event) => change.mutate(event.target.value)}
          />
        )}
      </Loaded>
      <ErrorAlert error={change.error} />
    </Panel>
  );
}
