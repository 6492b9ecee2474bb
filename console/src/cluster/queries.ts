// SPDX-License-Identifier: Apache-2.0

import { useIsFetching, useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { useEffect, useRef, useState } from "react";
import { callAdmin, type PlainMethod } from "../api";
import type { AdminRequest, AdminResponse, CopyInfo, GetStatusResponse, Machine } from "../api/admin_types";
import { healthOf, isImpaired } from "./health";
import type { Status } from "./status";

const pollMinMs = 2000;
const pollMaxMs = 30_000;
const overdueMs = 4000;
// The pause after a call is this multiple of its duration, so that an open page does not keep a large store busy.
const pauseFactor = 5;

interface LiveOptions<Response, Data> {
  enabled?: boolean;
  /** Can fill in what a response lacks from the previous one. */
  merge?: (next: Response, previous?: Data) => Data;
  /** Multiplies the pause after a response. */
  slowdown?: (data?: Data) => number;
}

/** The response of a method, kept current while the page is visible. */
export function useLiveCall<M extends PlainMethod, Data = AdminResponse<M>>(
  method: M,
  request: AdminRequest<M> = {},
  { enabled = true, merge = (next) => next as Data, slowdown = () => 1 }: LiveOptions<AdminResponse<M>, Data> = {},
) {
  const durationMs = useRef(0);
  return useQuery<Data>({
    queryKey: ["cluster", method, request],
    queryFn: async ({ client, queryKey }) => {
      const start = performance.now();
      const response = await callAdmin(method, request);
      durationMs.current = performance.now() - start;
      return merge(response, client.getQueryData<Data>(queryKey));
    },
    refetchInterval: ({ state }) =>
      Math.min(pollMaxMs, slowdown(state.data) * Math.max(pollMinMs, pauseFactor * durationMs.current)),
    enabled,
  });
}

/** A status lists no servers while no leader responds, which does not mean that they are gone. */
function withLastKnownServers(next: GetStatusResponse, previous?: Status): Status {
  const unlisted = next.servers.length === 0 && (next.controller_error || next.servers_error);
  return unlisted && previous?.servers.length ? { ...next, servers: previous.servers, serversOutdated: true } : next;
}

export function useStatus() {
  return useLiveCall("GetStatus", {}, { merge: withLastKnownServers });
}

/** For pages that show only the store's health, so it asks less often while all is well. */
export function useBackgroundStatus() {
  const slowdown = (status?: Status) => (status && isImpaired(healthOf(status)) ? 1 : 5);
  return useLiveCall("GetStatus", {}, { merge: withLastKnownServers, slowdown });
}

/** Whether a request for the status has had no response for an unusually long time. */
export function useStatusOverdue(): boolean {
  const fetching = useIsFetching({ queryKey: ["cluster", "GetStatus"] }) > 0;
  const [overdue, setOverdue] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setOverdue(fetching), fetching ? overdueMs : 0);
    return () => clearTimeout(timer);
  }, [fetching]);
  return overdue;
}

const none: never[] = [];

/** A response with a warning was slow because it waited for a group, not because the store is busy. */
export function useMigrations() {
  return useLiveCall("ListMigrations", {}, { slowdown: (data) => (data?.warnings.length ? 1 / pauseFactor : 1) });
}

export function useNodeList() {
  return useLiveCall("ListNodes");
}

/** Empty for a single ballastd and for the separate programs. */
export function useNodes(): Machine[] {
  return useNodeList().data?.nodes ?? none;
}

/** The chunks that are being copied. Asks only while `busy`. */
export function useCopies(busy: boolean): CopyInfo[] {
  const copies = useLiveCall("ListCopies", {}, { enabled: busy }).data?.copies;
  return busy && copies ? copies : none;
}

/** Makes a change to the cluster, and then refreshes what the page shows. */
export function useClusterChange<Result>(change: () => Promise<Result>) {
  const queries = useQueryClient();
  return useMutation({
    mutationFn: change,
    onSuccess: () => void queries.invalidateQueries({ queryKey: ["cluster"] }),
  });
}
