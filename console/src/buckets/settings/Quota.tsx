// SPDX-License-Identifier: Apache-2.0

import { Stack, TextInput } from "@mantine/core";
import { useState } from "react";
import { Form } from "../../access/forms/Form";
import { Loaded } from "../../access/forms/Loaded";
import { SaveButton } from "../../access/forms/SaveButton";
import { runCommand, useSession } from "../../api";
import { formatBytes, formatCount, Panel } from "../../ui";
import { Facts } from "../../ui/Facts";
import { type Usage, useChange, useUsage } from "../queries";
import { QuotaBar } from "../UsageParts";

/** The exact size, in the largest unit that divides it. */
function sizeText(bytes: number): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  const power = units.findLastIndex((_, index) => bytes % 1024 ** index === 0);
  return bytes === 0 ? "" : `${bytes / 1024 ** power}${units[power]}`;
}

export function Quota({ bucket }: { bucket: string }) {
  return (
    <Panel title="Usage and quota">
      <Loaded query={useUsage(bucket)}>{([usage]) => usage && <QuotaForm usage={usage} />}</Loaded>
    </Panel>
  );
}

function QuotaForm({ usage }: { usage: Usage }) {
  const { role } = useSession();
  const [draft, setDraft] = useState<string>();
  const quota = draft ?? sizeText(usage.quota_bytes);
  const save = useChange(() =>
    runCommand("bucket quota", { arguments: [usage.name, quota.replaceAll(" ", "") || "none"] }),
  );
  const part = (count: number, bytes: number) => `${formatCount(count)} (${formatBytes(bytes)})`;
  const limit = usage.quota_bytes > 0 ? ` of ${formatBytes(usage.quota_bytes)}` : "";
  return (
    <Stack gap="sm">
      <Facts
        facts={{
          Objects: part(usage.objects, usage.object_bytes),
          "Earlier versions": usage.noncurrent_versions > 0 && part(usage.noncurrent_versions, usage.noncurrent_bytes),
          "Incomplete uploads": usage.uploads > 0 && part(usage.uploads, usage.upload_bytes),
          Used: formatBytes(usage.used_bytes) + limit,
        }}
      />
      <QuotaBar usage={usage} />
      {role === "admin" && (
        <Form onSubmit={() => save.mutate(undefined, { onSuccess: () => setDraft(undefined) })}>
          <TextInput
            label="Quota"
            description="Such as 500GiB. Leave it empty for no limit."
            value={quota}
            onChange={(event) => setDraft(event.target.value)}
          />
          <SaveButton label="Save quota" changed={draft !== undefined} mutation={save} />
        </Form>
      )}
    </Stack>
  );
}
