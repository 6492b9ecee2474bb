// SPDX-License-Identifier: Apache-2.0

import { Alert, Stack, Text } from "@mantine/core";
import { IconShieldCheck, IconShieldX } from "@tabler/icons-react";
import type { ExplainAccessResponse } from "../api/admin_types";
import { Facts } from "../ui/Facts";
import { PolicyLinks } from "./PolicyLinks";

export function DecisionView({ decision }: { decision: ExplainAccessResponse }) {
  const { allowed, reason } = decision;
  return (
    <Stack gap="sm">
      <Alert
        color={allowed ? "teal" : "red"}
        icon={allowed ? <IconShieldCheck /> : <IconShieldX />}
        title={allowed ? "Allowed" : "Denied"}
      >
        {reason.charAt(0).toUpperCase() + reason.slice(1)}.
      </Alert>
      <Facts
        facts={{
          Principal: decision.principal,
          Action: decision.action,
          Resource: decision.resource,
          Policy: decision.policy && <PolicyLinks names={[decision.policy]} />,
          "Through group": decision.group,
        }}
      />
      {decision.object_missing && (
        <Text size="sm" c="dimmed">
          The object does not exist, so no ACL or tags of it were considered.
        </Text>
      )}
    </Stack>
  );
}
