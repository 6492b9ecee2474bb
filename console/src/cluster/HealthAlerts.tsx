// SPDX-License-Identifier: Apache-2.0

import { Alert, Text } from "@mantine/core";
import { IconAlertTriangleFilled } from "@tabler/icons-react";
import { Link, useMatch } from "react-router";
import { type Health, healthOf, isImpaired, isUnanswered, noResponse } from "./health";
import { useBackgroundStatus } from "./queries";
import type { Status } from "./status";

function Strip({ health, text }: { health: Health; text?: string }) {
  // The Overview has a banner of its own.
  if (useMatch("/overview") || !isImpaired(health)) return null;
  return (
    <section className="health-strip" data-tone={health.tone} aria-label="Store health" aria-live="polite">
      <IconAlertTriangleFilled size={18} />
      <Text size="sm" lineClamp={3} flex={1} className="wrap">
        <b>{health.label}:</b> {text}
      </Text>
      <Link to="/overview">Details</Link>
    </section>
  );
}

/** Of the most severe findings, a cause if there is one: its consequences have no remedy. */
function mainProblem({ findings, redundancy }: Status): string | undefined {
  const worst = findings.filter(({ severity }) => severity === findings[0]?.severity);
  return (worst.find(({ remedy }) => remedy) ?? worst[0])?.text ?? redundancy?.headline;
}

/** Shown above every page while the store is degraded, fails or does not respond. */
export function HealthAlerts() {
  const { data: status, error } = useBackgroundStatus();
  if (isUnanswered(error)) return <Strip health={noResponse} text="this page may be out of date" />;
  if (!status) return null;
  return (
    <>
      <Strip health={healthOf(status)} text={mainProblem(status)} />
      {status.findings.some(({ code }) => code === "CODE_NO_LEADER") && (
        <Alert color="red" title="The cluster waits for a majority" mb="md">
          Too few voters respond to elect a leader. Start or reconnect the missing machines; the store then continues by
          itself.
          {status.outage && (
            <Text size="xs" mt={4} className="wrap">
              {status.outage.text}
            </Text>
          )}
        </Alert>
      )}
    </>
  );
}
