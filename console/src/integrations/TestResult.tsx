// SPDX-License-Identifier: Apache-2.0

import { Alert, List } from "@mantine/core";
import { IconCheck } from "@tabler/icons-react";
import type { IntegrationKind, TestIntegrationResponse } from "../api/admin_types";
import { ErrorAlert, WarningAlerts } from "../ui";
import { inFormWords } from "./kinds";

export function TestResult({ kind, result }: { kind: IntegrationKind; result: TestIntegrationResponse }) {
  const { ok, verified, problem, tested_from, warnings } = result;
  return (
    <div>
      {ok ? (
        <Alert icon={<IconCheck />} title={`The test from ${tested_from} passed`} className="wrap">
          <List size="sm">
            {verified.map((line) => (
              <List.Item key={line}>{inFormWords(line, kind)}</List.Item>
            ))}
          </List>
        </Alert>
      ) : (
        <ErrorAlert title={`The test from ${tested_from} failed`} error={inFormWords(problem, kind)} />
      )}
      <WarningAlerts warnings={warnings.map((warning) => inFormWords(warning, kind))} />
    </div>
  );
}
