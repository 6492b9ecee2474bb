// SPDX-License-Identifier: Apache-2.0

import { Autocomplete, Button, SimpleGrid, Text, Textarea, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { useMutation } from "@tanstack/react-query";
import { callAdmin } from "../api";
import type { ExplainAccessRequest } from "../api/admin_types";
import { ErrorAlert, Panel } from "../ui";
import { DecisionView } from "./DecisionView";
import { FurtherRights } from "./FurtherRights";
import { Choice } from "./forms/Choice";
import { Form } from "./forms/Form";
import { labelOf, STORE_ACCOUNT, useKeys, useUsers } from "./queries";

const COMMON_OPERATIONS = [
  "GetObject",
  "PutObject",
  "CopyObject",
  "DeleteObject",
  "ListObjectsV2",
  "ListObjectVersions",
  "GetObjectTagging",
  "PutObjectTagging",
  "PutObjectRetention",
  "CreateBucket",
  "DeleteBucket",
  "PutBucketPolicy",
];

export function Explainer() {
  const labels = new Map(useUsers().data?.map((user) => [user.name, labelOf(user)])).set(STORE_ACCOUNT, STORE_ACCOUNT);
  const keys = useKeys().data ?? [];
  // The field that names the caller, and its value: "user alice" or "key ID".
  const [caller, setCaller] = useInputState("");
  const [action, setAction] = useInputState("");
  const [resource, setResource] = useInputState("");
  const [version, setVersion] = useInputState("");
  const [conditions, setConditions] = useInputState("");
  const [, field, name] = caller.match(/^(\w+) (.*)/) ?? [];
  const request = {
    action: action.trim(),
    resource,
    user: field === "user" ? name : undefined,
    key: field === "key" ? name : undefined,
    version_id: version.trim() || undefined,
    context: conditions.split("\n").filter((line) => line.trim()),
  };
  const explain = useMutation({
    mutationFn: (asked: ExplainAccessRequest) =>
      callAdmin("ExplainAccess", asked, { "--version-id": "Version id", "--context": "Condition keys" }),
  });
  const current = JSON.stringify(explain.variables) === JSON.stringify(request);
  const decision = current ? explain.data : undefined;
  const callers = [
    { value: "", label: "Anonymous" },
    { group: "Accounts", items: [...labels].map(([name, label]) => ({ value: `user ${name}`, label })) },
    {
      group: "Keys",
      items: keys.map(({ id, user }) => ({
        value: `key ${id}`,
        label: `${id} (${labels.get(user ?? STORE_ACCOUNT) ?? user})`,
      })),
    },
  ];
  return (
    <SimpleGrid cols={{ base: 1, md: 2 }} style={{ alignItems: "start" }}>
      <Panel title="Request">
        <Form onSubmit={() => explain.mutate(request)}>
          <Choice label="Caller" data={callers} value={caller} onChange={setCaller} />
          <Autocomplete
            label="Operation or action"
            placeholder="GetObject or s3:GetObject"
            required
            data={COMMON_OPERATIONS}
            value={action}
            onChange={setAction}
          />
          <TextInput
            label="Resource"
            placeholder="bucket or bucket/key"
            autoCapitalize="none"
            value={resource}
            onChange={setResource}
          />
          <TextInput label="Version id" placeholder="None" value={version} onChange={setVersion} />
          <Textarea
            label="Condition keys"
            description="One KEY=VALUE on each line. Only the time and aws:SecureTransport=false are assumed."
            placeholder={"aws:SourceIp=10.0.0.7\ns3:prefix=alice/"}
            rows={2}
            spellCheck={false}
            value={conditions}
            onChange={setConditions}
          />
          <Button type="submit" mr="auto" loading={explain.isPending}>
            Explain
          </Button>
        </Form>
      </Panel>
      <Panel title="Decision">
        <div aria-live="polite">
          <ErrorAlert error={current && explain.error} />
          {decision && (
            <DecisionView decision={{ ...decision, principal: labels.get(decision.principal) ?? decision.principal }} />
          )}
          {decision?.allowed && <FurtherRights request={request} decision={decision} />}
          {!current && (
            <Text size="sm" c="dimmed">
              Describe a request to see whether it is allowed, and which statement or grant decides. The request is not
              sent.
            </Text>
          )}
        </div>
      </Panel>
    </SimpleGrid>
  );
}
