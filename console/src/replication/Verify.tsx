// SPDX-License-Identifier: Apache-2.0

import { Alert, Button, Checkbox, Group, Text } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { modals } from "@mantine/modals";
import { useState } from "react";
import { Form } from "../access/forms/Form";
import { streamAdmin } from "../api";
import type { VerifyReplicationResponse } from "../api/admin_types";
import { Name } from "../buckets/Name";
import { ErrorAlert, formatCount, useClosed } from "../ui";
import { useReplicationChange } from "./queries";

const LISTED_MAX = 10;

export function openVerify(bucket: string, destination: string) {
  const children = <Verify bucket={bucket} destination={destination} />;
  modals.open({ title: `Verify the copy of ${bucket} at ${destination}`, closeOnClickOutside: false, children });
}

function Result({ report, finished }: { report: VerifyReplicationResponse; finished: boolean }) {
  const counts = Object.entries({
    missing: report.missing_keys,
    different: report.different_keys,
    "only at the destination": report.extra_keys,
    "not compared while they are being copied": report.pending_keys,
    "could not be read": report.unread_keys,
    "being sent again": report.repaired_keys,
  }).flatMap(([state, count]) => (count > 0 ? `${formatCount(count)} ${state}` : []));
  const differs = report.missing_keys + report.different_keys > 0;
  const verdict = differs ? "The copy differs" : finished ? "No compared key is missing or different" : "Not finished";
  return (
    <Alert
      color={differs ? "red" : finished ? "teal" : "gray"}
      title={`${report.remote_bucket}: ${verdict}`}
      className="wrap"
    >
      {[`${formatCount(report.keys, "key")} compared`, ...counts].join(", ")}
      {report.differences.map(({ key, kind, detail }) => (
        <div key={key}>
          <b>
            <Name>{key}</Name>
          </b>
          : {detail || kind}
        </div>
      ))}
    </Alert>
  );
}

/** Closing the dialog stops the comparison. */
function Verify({ bucket, destination }: { bucket: string; destination: string }) {
  const [readData, setReadData] = useInputState(false);
  const [repair, setRepair] = useInputState(false);
  const [reports, setReports] = useState<VerifyReplicationResponse[]>([]);
  const closed = useClosed();
  const run = useReplicationChange(async () => {
    const byTarget = new Map<string, VerifyReplicationResponse>();
    setReports([]);
    const request = { bucket, destination, repair, read_data: readData };
    for await (const report of streamAdmin("VerifyReplication", request, closed)) {
      const differences = [...(byTarget.get(report.remote_bucket)?.differences ?? []), ...report.differences];
      byTarget.set(report.remote_bucket, { ...report, differences: differences.slice(0, LISTED_MAX) });
      setReports([...byTarget.values()]);
    }
  });
  return (
    <Form onSubmit={run.mutate}>
      <Text size="sm">This compares the listings of both sides. It deletes nothing.</Text>
      <Checkbox
        label="Also compare the data"
        description="This reads the whole copy, which a cloud provider may charge for."
        checked={readData}
        disabled={run.isPending}
        onChange={setReadData}
      />
      <Checkbox
        label="Send again what is missing or different"
        checked={repair}
        disabled={run.isPending}
        onChange={setRepair}
      />
      {reports.map((report) => (
        <Result key={report.remote_bucket} report={report} finished={report.done} />
      ))}
      <ErrorAlert error={run.error} />
      <Group justify="flex-end" gap="xs">
        <Button variant="default" onClick={() => modals.closeAll()}>
          {run.isPending ? "Stop" : "Close"}
        </Button>
        <Button type="submit" loading={run.isPending}>
          Verify
        </Button>
      </Group>
    </Form>
  );
}
