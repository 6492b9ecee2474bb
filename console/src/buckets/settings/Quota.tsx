// SPDX-License-Identifier: Apache-2.0

import { Alert, Stack, TextInput } from "@mantine/core";
import { Form } from "../../access/forms/Form";
import { Loaded } from "../../access/forms/Loaded";
import { SaveButton } from "../../access/forms/SaveButton";
import { saveAdmin, useSession } from "../../api";
import type { Bucket } from "../../api/admin_types";
import { formatBytes, formatCount, Panel, useEdit } from "../../ui";
import { Facts } from "../../ui/Facts";
import { sizeText } from "../../ui/sizes";
import { useChange, useUsage } from "../queries";
import { QuotaBar } from "../UsageParts";

export function Quota({ bucket }: { bucket: string }) {
  return (
    <Panel title="Usage and quota">
      <Loaded query={useUsage(bucket)}>{([usage]) => usage && <QuotaForm usage={usage} />}</Loaded>
    </Panel>
  );
}

function QuotaForm({ usage }: { usage: Bucket }) {
  const { role } = useSession();
  const { base, draft, setDraft, discard } = useEdit<Bucket, string>(usage);
  const quota = draft ?? sizeText(base.quota_bytes);
  const save = useChange(async () => {
    const size = quota.replaceAll(" ", "") || "none";
    if (/^[0.]+[a-z]*$/i.test(size))
      throw new Error("A quota must be more than 0. Leave the field empty for no limit.");
    await saveAdmin("SetQuota", base, { bucket: usage.name, quota: size }, { SIZE: "Quota" });
  });
  const part = (count: number, bytes: number) => `${formatCount(count)} (${formatBytes(bytes)})`;
  const limit = usage.quota_bytes > 0 ? ` of ${formatBytes(usage.quota_bytes)}` : "";
  return (
    <Stack gap="sm">
      <Facts
        facts={{
          Objects: part(usage.objects, usage.object_bytes) + (usage.fork ? " + inherited" : ""),
          "Earlier versions": usage.noncurrent_versions > 0 && part(usage.noncurrent_versions, usage.noncurrent_bytes),
          "Incomplete uploads": usage.uploads > 0 && part(usage.uploads, usage.upload_bytes),
          Used: formatBytes(usage.used_bytes) + limit,
        }}
      />
      <QuotaBar usage={usage} />
      {usage.quota_bytes > 0 && usage.used_bytes >= usage.quota_bytes && (
        <Alert color="orange" title="The quota is used up">
          The bucket holds {formatBytes(usage.used_bytes)}, and its quota is {formatBytes(usage.quota_bytes)}. Uploads
          are refused until you delete objects or raise the quota.
        </Alert>
      )}
      {role === "admin" && (
        <Form onSubmit={() => save.mutate(undefined, { onSuccess: discard })}>
          <TextInput
            label="Quota"
            description="Such as 500 GiB; a number alone is bytes. Leave it empty for no limit."
            value={quota}
            onChange={(event) => setDraft(event.target.value)}
          />
          <SaveButton label="Save quota" changed={draft !== undefined} mutation={save} onDiscard={discard} />
        </Form>
      )}
    </Stack>
  );
}
