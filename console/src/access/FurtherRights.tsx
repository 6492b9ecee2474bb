// SPDX-License-Identifier: Apache-2.0

import { Badge, Stack, Text, Title } from "@mantine/core";
import { useQueries } from "@tanstack/react-query";
import { callAdmin } from "../api";
import type { ExplainAccessRequest, ExplainAccessResponse } from "../api/admin_types";
import { ACCESS } from "./queries";

interface Props {
  request: ExplainAccessRequest & { action: string; resource: string; context: string[] };
  decision: ExplainAccessResponse;
}

function questionsOf({ request, decision }: Props): { when: string; question: ExplainAccessRequest }[] {
  if (decision.action === "s3:PutObject") {
    return [
      { when: "With tags", question: { ...request, action: "s3:PutObjectTagging" } },
      { when: "With an ACL that grants to others", question: { ...request, action: "s3:PutObjectAcl" } },
    ];
  }
  if (!decision.object_missing) return [];
  const [bucket, ...key] = request.resource.split("/");
  const context = [...request.context, `s3:prefix=${key.join("/")}`];
  const question = { ...request, action: "s3:ListBucket", resource: bucket, version_id: undefined, context };
  return [{ when: "To get 404 instead of 403 for the missing object", question }];
}

/** The other rights that can make an allowed request fail. */
export function FurtherRights(props: Props) {
  const questions = questionsOf(props);
  const answers = useQueries({
    queries: questions.map(({ question }) => ({
      queryKey: [ACCESS, "explain", question],
      queryFn: () => callAdmin("ExplainAccess", question),
      gcTime: 0,
    })),
  });
  if (questions.length === 0) return null;
  return (
    <Stack gap={6} mt="md">
      <Title order={3}>The request can need more</Title>
      {questions.map(({ when, question }, index) => {
        const { data, error } = answers[index] ?? {};
        return (
          <Text key={when} component="div" size="sm">
            {when}: {question.action} {error?.message}
            {data && <Badge color={data.allowed ? "teal" : "red"}>{data.allowed ? "Allowed" : "Denied"}</Badge>}
          </Text>
        );
      })}
      {/copy/i.test(props.request.action) && (
        <Text size="sm">
          A copy also needs s3:GetObject on its source, and s3:GetObjectTagging if that has tags. Explain those
          separately.
        </Text>
      )}
    </Stack>
  );
}
