// SPDX-License-Identifier: Apache-2.0

import { Center, Loader } from "@mantine/core";
import type { UseQueryResult } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { ErrorAlert } from "../../ui";

/** Shows a query's data, error or progress. Data stays if a refresh fails, so that forms keep their input. */
export function Loaded<T>({ query, children }: { query: UseQueryResult<T>; children: (data: T) => ReactNode }) {
  return (
    <>
      <ErrorAlert error={query.error} />
      {query.data !== undefined && children(query.data)}
      {query.isPending && (
        <Center py="lg">
          <Loader size="sm" role="progressbar" aria-label="Loading" />
        </Center>
      )}
    </>
  );
}
