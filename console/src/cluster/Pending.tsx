// SPDX-License-Identifier: Apache-2.0

import { Skeleton } from "@mantine/core";
import { ErrorAlert } from "../ui";

/** A placeholder until the status has arrived, and the error of a refresh that failed. */
export function Pending({ loaded, error }: { loaded: boolean; error: Error | null }) {
  if (error) {
    return <ErrorAlert error={error} title={loaded ? "This page is out of date" : "The status is not available"} />;
  }
  return loaded ? null : <Skeleton h={132} role="status" aria-label="Loading" />;
}
