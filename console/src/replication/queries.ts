// SPDX-License-Identifier: Apache-2.0

import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { callAdmin } from "../api";
import { useLiveCall } from "../cluster/queries";

const REPLICATION = "replication";

export function useDestinations() {
  return useQuery({ queryKey: [REPLICATION, "destinations"], queryFn: () => callAdmin("ListDestinations") });
}

/** Of one bucket or all. It is kept current, because a rule for all buckets binds new ones by itself. */
export function useRules(bucket?: string) {
  return useLiveCall("ListReplication", { bucket }, { slowdown: () => 5 });
}

/** Of one bucket or all. */
export function useProgress(bucket?: string) {
  return useLiveCall("GetReplication", { bucket, with_errors: true });
}

/** A change that is pending until the rules have been read again. Its input, such as a secret, is not cached. */
export function useReplicationChange<Input = void>(change: (input: Input) => Promise<unknown>) {
  const queries = useQueryClient();
  return useMutation({
    mutationFn: change,
    onSettled: () => {
      void queries.invalidateQueries({ queryKey: ["cluster", "GetReplication"] });
      return Promise.all([
        queries.invalidateQueries({ queryKey: [REPLICATION] }),
        queries.invalidateQueries({ queryKey: ["cluster", "ListReplication"] }),
      ]);
    },
    gcTime: 0,
  });
}
