// SPDX-License-Identifier: Apache-2.0

import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { callAdmin, useSees } from "../api";
import { useLiveCall } from "../cluster/queries";

const INTEGRATIONS = "integrations";

export function useIntegrations() {
  return useLiveCall("ListIntegrations", {}, { slowdown: () => 2 });
}

/** The queues of all event targets, including those of `ballast webhook add`, which are no integrations. */
export function useQueues() {
  return useLiveCall("ListWebhooks", {}, { slowdown: () => 3 });
}

/** It never has data for the role `user`. */
export function useTargetArns() {
  return useQuery({
    queryKey: [INTEGRATIONS, "targets"],
    queryFn: async () => (await callAdmin("ListWebhooks")).webhooks.map(({ arn }) => arn),
    enabled: useSees("ListWebhooks"),
  });
}

/** It never has data for the role `user`. */
export function useKmsKeys() {
  return useQuery({
    queryKey: [INTEGRATIONS, "keys"],
    queryFn: async () => (await callAdmin("ListKmsKeys")).keys,
    refetchInterval: 10_000,
    enabled: useSees("ListKmsKeys"),
  });
}

/** A change that is pending until the list has been read again. Its input, such as a secret, is not cached. */
export function useIntegrationChange<Input = void>(change: (input: Input) => Promise<unknown>) {
  const queries = useQueryClient();
  return useMutation({
    mutationFn: change,
    onSettled: async () => {
      void queries.invalidateQueries({ queryKey: [INTEGRATIONS] });
      await queries.invalidateQueries({ queryKey: ["cluster", "ListWebhooks"] });
      await queries.invalidateQueries({ queryKey: ["cluster", "ListIntegrations"] });
    },
    gcTime: 0,
  });
}
