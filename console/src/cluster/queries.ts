// SPDX-License-Identifier: Apache-2.0

import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { useRef } from "react";
import { type CommandOptions, runCommand } from "../api";
import type { ClusterNode, Copy, Status } from "./status";

const pollMinMs = 2000;
const pollMaxMs = 30_000;
// The pause after a command is this multiple of its duration, so that an open page does not keep a large store busy.
const pauseFactor = 5;

/** The first line of a command's output, kept current while the page is visible. */
export function useLiveCommand<T>(command: string, options: CommandOptions = {}, enabled = true) {
  const durationMs = useRef(0);
  return useQuery({
    queryKey: ["cluster", command, options],
    queryFn: async () => {
      const start = performance.now();
      const { output, notes } = await runCommand<T>(command, options);
      durationMs.current = performance.now() - start;
      if (output[0] === undefined) throw new Error(notes || `'${command}' returned nothing`);
      return output[0];
    },
    refetchInterval: () => Math.min(pollMaxMs, Math.max(pollMinMs, pauseFactor * durationMs.current)),
    enabled,
  });
}

export function useStatus() {
  return useLiveCommand<Status>("status");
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
