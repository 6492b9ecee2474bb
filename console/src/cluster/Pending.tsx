// SPDX-License-Identifier: Apache-2.0

import { Alert, Skeleton } from "@mantine/core";
import { ErrorAlert } from "../ui";
import { useStatusOverdue } from "./queries";
import type { Status } from "./status";

/** A placeholder until the status has arrived, and a notice whenever it is out of date. */
export function Pending({ status, error }: { status?: Status; error: Error | null }) {
  const overdue = useStatusOverdue();
  if (error) {
    return <ErrorAlert error={error} title={status ? "This page is out of date" : "The status is not available"} />;
  }
  if (!status) return <Skeleton h={132} role="status" aria-label="Loading" />;
  if (status.serversOutdated) {
    return (
      <Alert color="orange" title="The disks do not report">
        Their states and sizes are the last known values.
      </Alert>
    );
  }
  return (
    overdue && (
      <Alert color="orange" title="This page may be out of date">
        The store is slow to report its status. A machine may be down.
      </Alert>
    )
  );
}
