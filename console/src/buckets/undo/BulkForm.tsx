// SPDX-License-Identifier: Apache-2.0

import { Alert, Button, Fieldset, Group, List, Stack, Text } from "@mantine/core";
import { modals } from "@mantine/modals";
import { notifications } from "@mantine/notifications";
import { type ReactNode, useState } from "react";
import { Form } from "../../access/forms/Form";
import type { RewindResponseChange } from "../../api/admin_types";
import { ErrorAlert, formatCount, notifyWarnings, useClosed, WarningAlerts, withoutFlags } from "../../ui";
import { Name } from "../Name";
import { useChange } from "../queries";

const LISTED_MAX = 6;
const RENDER_INTERVAL_MS = 200;
// What an action is called before and after it is taken.
const ACTIONS: Record<string, [string, string]> = {
  restore: ["to restore", "restored"],
  delete: ["to delete", "deleted"],
  skip: ["to skip", "skipped"],
};

interface Report {
  /** The request that it is about, as JSON. */
  request: string;
  dryRun: boolean;
  counts: Record<string, number>;
  examples: RewindResponseChange[];
  failed: number;
  failures: RewindResponseChange[];
  warnings: string[];
}

interface Props<Request> {
  bucket: string;
  /** The label of the button that makes the changes. */
  action: string;
  /** What the fields say now. */
  request: Request;
  call: (
    request: Request & { dry_run: boolean },
    signal: AbortSignal,
  ) => AsyncIterable<{ change?: RewindResponseChange; warning?: string }>;
  /** The fields. */
  children: ReactNode;
}

function record(report: Report, change: RewindResponseChange) {
  if (change.action) report.counts[change.action] = (report.counts[change.action] ?? 0) + 1;
  else report.failed++;
  const listed = change.action ? report.examples : report.failures;
  if (listed.length < LISTED_MAX) listed.push(change);
}

function countsText({ counts, dryRun }: Report): string {
  return Object.entries(ACTIONS)
    .flatMap(([action, words]) =>
      counts[action] ? `${formatCount(counts[action], "object")} ${words[dryRun ? 0 : 1]}` : [],
    )
    .join(", ");
}

/** A change of many objects in a dialog, which is made only after a preview. Closing the dialog stops it. */
export function BulkForm<Request extends object>({ bucket, action, request, call, children }: Props<Request>) {
  const [lastReport, setReport] = useState<Report>();
  const closed = useClosed();
  const report = lastReport?.request === JSON.stringify(request) ? lastReport : undefined;

  const run = useChange(async (dryRun: boolean) => {
    const total: Report = {
      request: JSON.stringify(request),
      dryRun,
      counts: {},
      examples: [],
      failed: 0,
      failures: [],
      warnings: [],
    };
    const show = () => setReport(structuredClone(total));
    const timer = setInterval(show, RENDER_INTERVAL_MS);
    show();
    try {
      for await (const { change, warning } of call({ ...request, dry_run: dryRun }, closed)) {
        if (change) record(total, change);
        if (warning) total.warnings.push(warning);
      }
    } finally {
      clearInterval(timer);
      show();
      if (closed.aborted && !dryRun) notifications.show({ message: "Stopped. The changes made so far remain." });
    }
    if (dryRun || total.failed > 0 || closed.aborted) return;
    notifications.show({ message: countsText(total) || "Done" });
    notifyWarnings(total.warnings);
    modals.closeAll();
  });

  const previewed = report !== undefined && (report.dryRun ? run.isSuccess : run.isPending);
  const nameOf = ({ key }: RewindResponseChange) => <Name>{key.slice(bucket.length + 1)}</Name>;
  return (
    <Form onSubmit={() => run.mutate(true)}>
      <Fieldset variant="unstyled" disabled={run.isPending}>
        <Stack gap="sm">{children}</Stack>
      </Fieldset>
      <Text size="sm" fw={600} role="status">
        {report && (countsText(report) || (run.isSuccess && "No objects to change"))}
      </Text>
      {report?.dryRun && report.examples.length > 0 && (
        <List size="sm">
          {report.examples.map((change, index) => (
            <List.Item key={index}>
              <Text span inherit c="dimmed" tt="capitalize">{`${change.action} `}</Text>
              {nameOf(change)}
            </List.Item>
          ))}
        </List>
      )}
      {report && report.failed > 0 && (
        <Alert color="red" title={`${formatCount(report.failed, "object")} cannot be changed`} className="wrap">
          {report.failures.map((change, index) => (
            <div key={index}>
              {nameOf(change)}: {withoutFlags(change.error?.text ?? "")}
            </div>
          ))}
        </Alert>
      )}
      <WarningAlerts warnings={report?.warnings} />
      <ErrorAlert error={report && run.error} />
      <Group justify="flex-end" gap="xs">
        <Button variant="default" onClick={() => modals.closeAll()}>
          {run.isPending ? "Stop" : "Cancel"}
        </Button>
        <Button
          type="submit"
          variant={previewed ? "default" : "filled"}
          loading={run.isPending && run.variables}
          disabled={run.isPending}
        >
          Preview
        </Button>
        <Button disabled={!previewed} loading={run.isPending && !run.variables} onClick={() => run.mutate(false)}>
          {action}
        </Button>
      </Group>
    </Form>
  );
}
