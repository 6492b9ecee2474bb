// SPDX-License-Identifier: Apache-2.0

import { Button, Group, Text, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { modals } from "@mantine/modals";
import { IconChevronDown, IconChevronRight } from "@tabler/icons-react";
import { useMutation } from "@tanstack/react-query";
import { useEffect, useRef, useState } from "react";
import { REOPEN } from "../access/forms/DialogButtons";
import { Form } from "../access/forms/Form";
import { callAdmin, isStale, saveAdmin } from "../api";
import type { Integration, IntegrationField, IntegrationKind } from "../api/admin_types";
import { ErrorAlert, notifyWarnings } from "../ui";
import { Field } from "./Field";
import { entryName, inFormWords, LDAP, VAULT } from "./kinds";
import { useIntegrationChange } from "./queries";
import { TestResult } from "./TestResult";

const RISKS: Record<string, string> = { [VAULT]: "This can make objects unreadable", [LDAP]: "This locks users out" };

/** Edits `stored`, or adds an integration. */
export function openIntegration(kind: IntegrationKind, stored?: Integration) {
  const title = stored ? `Edit ${entryName(stored.entry, kind)}` : `Add ${kind.label}`;
  const children = <IntegrationForm kind={kind} stored={stored} />;
  modals.open({ title, size: "lg", closeOnClickOutside: false, children });
}

function IntegrationForm({ kind, stored }: { kind: IntegrationKind; stored?: Integration }) {
  const [name, setName] = useInputState("");
  const [drafts, setDrafts] = useState<Record<string, string | undefined>>({});
  const [unfolded, setUnfolded] = useState(stored?.health === "HEALTH_DISABLED");
  const changed = kind.fields.filter(({ key }) => drafts[key] !== undefined);
  const request = {
    entry: stored?.entry ?? (name ? `${kind.kind}:${name}` : kind.kind),
    values: changed.map(({ key, secret }) => ({ key, value: secret ? drafts[key] : drafts[key]?.trim() })),
  };
  const test = useMutation({ mutationFn: () => callAdmin("TestIntegration", request), gcTime: 0 });
  const save = useIntegrationChange(async (options: { skip_test?: boolean; force?: boolean }) => {
    test.reset();
    const { warnings } = await saveAdmin("PutIntegration", stored ?? {}, {
      ...request,
      ...options,
      create_only: !stored,
    });
    notifyWarnings(warnings.map((warning) => inFormWords(warning, kind)));
  });
  const submit: typeof save.mutate = (options) => save.mutate(options, { onSuccess: () => modals.closeAll() });
  const clearResults = () => {
    if (!save.isPending) save.reset();
    test.reset();
  };

  const isSet = (key: string) => stored?.secrets_set.includes(key) || stored?.values.some((one) => one.key === key);
  const fields = kind.fields.filter(({ key, variable_only }) =>
    key === "enable" ? stored : !variable_only || isSet(key),
  );
  const isFolded = ({ key, advanced }: IntegrationField) => advanced && !stored?.secrets_set.includes(key);
  const input = (field: IntegrationField) => (
    <Field
      key={field.key}
      field={field}
      stored={stored}
      draft={drafts[field.key]}
      redirected={changed.some((other) => other.binds_secrets)}
      onChange={(draft) => {
        setDrafts({ ...drafts, [field.key]: draft });
        clearResults();
      }}
    />
  );
  const error = (save.error ?? test.error)?.message ?? "";
  const inUse = save.isError && error.includes("--force");
  const buttons = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (error || test.data) buttons.current?.scrollIntoView();
  }, [error, test.data]);
  const Chevron = unfolded ? IconChevronDown : IconChevronRight;
  return (
    <Form onSubmit={() => submit({})}>
      {!stored && kind.has_names && (
        <TextInput
          label="Name"
          description="Needed only if there are several. Letters, digits, hyphens and underscores."
          pattern="[\w\-]*"
          data-autofocus
          autoCapitalize="none"
          autoComplete="off"
          value={name}
          onChange={setName}
        />
      )}
      {fields.filter((field) => !isFolded(field)).map(input)}
      {fields.some(isFolded) && (
        <Button
          variant="subtle"
          size="compact-sm"
          mr="auto"
          leftSection={<Chevron size={14} />}
          aria-expanded={unfolded}
          onClick={() => setUnfolded(!unfolded)}
        >
          More settings
        </Button>
      )}
      {unfolded && fields.filter(isFolded).map(input)}
      {unfolded && kind.fields.some((field) => field.variable_only) && (
        <Text size="xs" c="dimmed">
          Logins that read a node's files, such as that of Kubernetes, are set with environment variables.
        </Text>
      )}
      {test.data && <TestResult kind={kind} result={test.data} />}
      <ErrorAlert
        title={inUse ? (RISKS[kind.kind] ?? "This can discard events") : ""}
        error={isStale(save.error) ? save.error : inFormWords(error, kind)}
        ifStale={REOPEN}
      />
      <Group ref={buttons} justify="flex-end" gap="xs" mt="xs">
        <Button
          variant="default"
          mr="auto"
          loading={test.isPending}
          onClick={({ currentTarget }) => {
            clearResults();
            if (currentTarget.form?.reportValidity()) test.mutate();
          }}
        >
          Test
        </Button>
        {error.startsWith("the connection test failed") && (
          <Button variant="light" color="orange" onClick={() => submit({ skip_test: true })}>
            Save untested
          </Button>
        )}
        {inUse && (
          <Button color="red" onClick={() => submit({ ...save.variables, force: true })}>
            Save anyway
          </Button>
        )}
        <Button variant="default" onClick={() => modals.closeAll()}>
          Cancel
        </Button>
        <Button type="submit" loading={save.isPending}>
          {stored ? "Save" : "Add"}
        </Button>
      </Group>
    </Form>
  );
}
