// SPDX-License-Identifier: Apache-2.0

import { NativeSelect, SimpleGrid, TextInput } from "@mantine/core";
import { useState } from "react";
import { child } from "../../s3/xml";
import { confirm } from "../../ui";
import { PROTOCOLS, Redirects } from "./Redirects";
import { SettingForm } from "./SettingForm";
import { useSetting, useSettingChange, useSettingDraft } from "./useSetting";

const PAGES = "IndexDocument";
const REDIRECT = "RedirectAllRequestsTo";
const MODES = [
  { value: "", label: "Off" },
  { value: PAGES, label: "Serve the bucket's objects" },
  { value: REDIRECT, label: "Redirect all requests" },
];

function modeOf(root: Element | undefined): string {
  return [REDIRECT, PAGES].find((name) => child(root, name)) ?? "";
}

export function Website({ bucket }: { bucket: string }) {
  const stored = useSetting(bucket, "website");
  const draft = useSettingDraft(stored.data);
  const save = useSettingChange(draft.base);
  const [chosen, setChosen] = useState<string>();
  const current = modeOf(draft.base?.root);
  const mode = chosen ?? current;
  const choose = (next: string) => {
    setChosen(next);
    draft.restart();
  };
  const discard = () => {
    setChosen(undefined);
    draft.discard();
  };
  const edit = (root: Element) => {
    if (mode !== current) root.replaceChildren();
    draft.applyTo(root);
  };
  const submit = async () => {
    const message = "Its present settings and redirects are removed. No object is deleted.";
    const action = mode ? "Replace" : "Turn off";
    if (current && mode !== current && !(await confirm({ title: `${action} the website?`, message, action }))) return;
    save.mutate(edit, { onSuccess: discard });
  };
  return (
    <>
      <SettingForm
        title="Website"
        stored={stored}
        label="Save website"
        changed={draft.changed || mode !== current}
        mutation={save}
        onDiscard={discard}
        onSubmit={submit}
      >
        <NativeSelect
          label="Static website"
          description="Visitors get only what anyone may read. The server must have a website address or domain."
          data={MODES}
          value={mode}
          onChange={(event) => choose(event.target.value)}
        />
        {mode === PAGES && (
          <SimpleGrid cols={2} spacing="xs">
            <TextInput label="Index page" placeholder="index.html" required {...draft.field(`${PAGES}/Suffix`)} />
            <TextInput label="Error page" placeholder="None" {...draft.field("ErrorDocument/Key")} />
          </SimpleGrid>
        )}
        {mode === REDIRECT && (
          <SimpleGrid cols={2} spacing="xs">
            <TextInput label="Host" placeholder="example.com" required {...draft.field(`${REDIRECT}/HostName`)} />
            <NativeSelect label="Protocol" data={PROTOCOLS} {...draft.field(`${REDIRECT}/Protocol`)} />
          </SimpleGrid>
        )}
      </SettingForm>
      {current === PAGES && <Redirects bucket={bucket} />}
    </>
  );
}
