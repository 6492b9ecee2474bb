// SPDX-License-Identifier: Apache-2.0

import { Checkbox, Group, NumberInput, Textarea, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { modals } from "@mantine/modals";
import { useState } from "react";
import { DialogButtons } from "../access/forms/DialogButtons";
import { Form } from "../access/forms/Form";
import { callAdmin, saveAdmin } from "../api";
import type { Destination, DestinationSettings } from "../api/admin_types";
import { notifyWarnings } from "../ui";
import { useReplicationChange } from "./queries";

const MIB = 1 << 20;
const LABELS = {
  NAME: "Name",
  URL: "URL",
  "--key": "Access key",
  "--secret-file": "Secret key",
  "--region": "Region",
  "--ca-file": "Certificate authorities",
  "--proxy-credentials-file": "Proxy login",
  "--proxy": "Proxy",
  "--bandwidth": "Bandwidth",
  "--allow-plaintext": "“Allow plain text”",
};

/** Edits `stored`, or adds a destination. */
export function openDestination(stored?: Destination, onSaved?: () => void) {
  const title = stored ? `Edit ${stored.name}` : "Add a destination";
  modals.open({ title, children: <DestinationForm stored={stored} onSaved={onSaved} /> });
}

function DestinationForm({ stored, onSaved }: { stored?: Destination; onSaved?: () => void }) {
  const [name, setName] = useInputState(stored?.name ?? "");
  const [url, setUrl] = useInputState(stored?.url ?? "");
  const [key, setKey] = useInputState(stored?.access_key_id ?? "");
  const [secret, setSecret] = useInputState("");
  const [region, setRegion] = useInputState(stored?.region ?? "");
  const [authorities, setAuthorities] = useInputState("");
  const [proxy, setProxy] = useInputState(stored?.proxy ?? "");
  const [proxyLogin, setProxyLogin] = useInputState("");
  // Unset until it is edited, so that rounding does not change a stored limit.
  const [bandwidth, setBandwidth] = useState<string | number>();
  const [plaintext, setPlaintext] = useInputState(stored?.allow_plaintext ?? false);
  const save = useReplicationChange(async () => {
    const settings: DestinationSettings = {
      url: url.trim(),
      access_key_id: key.trim(),
      secret_access_key: secret.trim() || undefined,
      region: region.trim() || undefined,
      authorities: authorities.trim() ? authorities : undefined,
      bandwidth_bytes_per_second: bandwidth === undefined ? undefined : Math.ceil(Number(bandwidth) * MIB),
      allow_plaintext: plaintext,
      proxy: proxy.trim(),
      proxy_credentials: proxyLogin || undefined,
    };
    const request = { name: name.trim(), settings };
    const { warnings } = await (stored
      ? saveAdmin("SetDestination", stored, request, LABELS)
      : callAdmin("AddDestination", request, LABELS));
    notifyWarnings(warnings);
  });
  const onSuccess = () => {
    modals.closeAll();
    onSaved?.();
  };
  const plain = { autoCapitalize: "none", autoComplete: "off", spellCheck: false };
  return (
    <Form onSubmit={() => save.mutate(undefined, { onSuccess })}>
      {!stored && <TextInput label="Name" required data-autofocus {...plain} value={name} onChange={setName} />}
      <TextInput label="URL" placeholder="https://s3.example.net" required {...plain} value={url} onChange={setUrl} />
      <TextInput label="Access key" required {...plain} value={key} onChange={setKey} />
      <TextInput
        label="Secret key"
        type="password"
        autoComplete="new-password"
        required={!stored}
        placeholder={stored && "Unchanged"}
        value={secret}
        onChange={setSecret}
      />
      <Group grow align="flex-start">
        <TextInput label="Region" placeholder="us-east-1" {...plain} value={region} onChange={setRegion} />
        <NumberInput
          label="Bandwidth in MiB/s"
          placeholder="Unlimited"
          allowNegative={false}
          decimalScale={3}
          hideControls
          value={bandwidth ?? ((stored?.bandwidth_bytes_per_second ?? 0) / MIB || "")}
          onChange={setBandwidth}
        />
      </Group>
      <Group grow align="flex-start">
        <TextInput label="Proxy" placeholder="None" {...plain} value={proxy} onChange={setProxy} />
        <TextInput
          label="Proxy login"
          type="password"
          autoComplete="new-password"
          placeholder={proxy && proxy === stored?.proxy ? "Unchanged" : "user:password"}
          value={proxyLogin}
          onChange={setProxyLogin}
        />
      </Group>
      <Textarea
        label="Certificate authorities"
        description="In PEM, if the destination's certificate comes from a private one."
        placeholder={stored?.has_authorities ? "Unchanged" : "Those of the system"}
        rows={2}
        {...plain}
        value={authorities}
        onChange={setAuthorities}
      />
      <Checkbox
        label="Allow plain text"
        description="Encrypted objects and this store's access keys may be sent over HTTP, and objects to a store that cannot encrypt them."
        checked={plaintext}
        onChange={setPlaintext}
      />
      <DialogButtons action={stored ? "Save" : "Add"} mutation={save} />
    </Form>
  );
}
