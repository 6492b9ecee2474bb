// SPDX-License-Identifier: Apache-2.0

import { useIsFetching, useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { useEffect, useRef, useState } from "react";
import { type CommandOptions, runCommand } from "../api";
import type { ClusterNode, Copy, Status } from "./status";

const pollMinMs = 2000;
const pollMaxMs = 30_000;
const overdueMs = 4000;
// The pause after a command is this multiple of its duration, so that an open page does not keep a large store busy.
const pauseFactor = 5;

/**
 * The first line of a command's output, kept current while the page is visible.
 * `merge` can fill in what an output lacks from the previous one. `slowdown` multiplies the pause after an output.
 */
export function useLiveCommand<T>(
  command: string,
  options: CommandOptions = {},
  enabled = true,
  merge = (next: T, _previous?: T) => next,
  slowdown = (_output?: T) => 1,
) {
  const durationMs = useRef(0);
  return useQuery<T>({
    queryKey: ["cluster", command, options],
    queryFn: async ({ client, queryKey }) => {
      const start = performance.now();
      const { output, notes } = await runCommand<T>(command, options);
      durationMs.current = performance.now() - start;
      if (output[0] === undefined) throw new Error(notes || `'${command}' returned nothing`);
      return merge(output[0], client.getQueryData<T>(queryKey));
    },
    refetchInterval: ({ state }) =>
      Math.min(pollMaxMs, slowdown(state.data) * Math.max(pollMinMs, pauseFactor * durationMs.current)),
    enabled,
  });
}

/** A status lists no servers while no leader responds, which does not mean that they are gone. */
function withLastKnownServers(next: Status, previous?: Status): Status {
  const unlisted = next.servers.length === 0 && (next.controller_error || next.servers_error);
  return unlisted && previous?.servers.length ? { ...next, servers: previous.servers, serversOutdated: true } : next;
}

export function useStatus() {
  return useLiveCommand<Status>("status", {}, true, withLastKnownServers);
}

function lacksMajority(status?: Status): boolean {
  return status?.findings.some(({ code }) => code === "CODE_NO_LEADER") ?? false;
}

/** For pages that show nothing else of the status, so it asks less often while all is well. */
export function useLacksMajority(): boolean {
  const slowdown = (status?: Status) => (lacksMajority(status) ? 1 : 5);
  return lacksMajority(useLiveCommand<Status>("status", {}, true, withLastKnownServers, slowdown).data);
}

/** Whether a request for the status has had no response for an unusually long time. */
export function useStatusOverdue(): boolean {
  const fetching = useIsFetching({ queryKey: ["cluster", "status"] }) > 0;
  const [overdue, setOverdue] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setOverdue(fetching), fetching ? overdueMs : 0);
    return () => clearTimeout(timer);
  }, [fetching]);
  return overdue;
}

const none: never[] = [];

export function useNodeList() {
  return useLiveCommand<{ nodes: ClusterNode[] }>("node list");
}

/** Empty for a single ballastd and for the separate programs. */
export function useNodes(): ClusterNode[] {
  return useNodeList().data?.nodes ?? none;
}

/** The chunks that are being copied. Asks only while `busy`. */
export function useCopies(busy: boolean): Copy[] {
  const copies = useLiveCommand<{ copies: Copy[] }>("copies", {}, busy).data?.copies;
  return busy && copies ? copies : none;
}

/** Runs a command that changes the cluster, and then refreshes what the page shows. */
export function useClusterChange<T = unknown>() {
  const queries = useQueryClient();
  return useMutation({
    mutationFn: async ({ command, ...options }: CommandOptions & { command: string }) => {
      const { output, failed, notes } = await runCommand<T>(command, options);
      if (failed) throw new Error(notes || `'${command}' failed`);
      return output;
    },
    onSuccess: () => void queries.invalidateQueries({ queryKey: ["cluster"] }),
  });
}
