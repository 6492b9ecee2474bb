// SPDX-License-Identifier: Apache-2.0

import { useQuery } from "@tanstack/react-query";
import { useEffect, useId, useReducer, useState } from "react";
import { NameSearch } from "../../s3/search";
import { BUCKETS } from "../queries";

// The search pauses after so many more matches.
const MATCHES_STEP = 100;
// After a change, a search that took longer than this only checks its matches.
const REPEATED_OBJECTS_MAX = 20_000;

/** A search that starts at once, and ends with its component. The arguments must not change. */
export function useSearch(bucket: string, directory: string, text: string) {
  const begin = () => new NameSearch(bucket, directory, text);
  const [search, setSearch] = useState(begin);
  const [wanted, setWanted] = useState(MATCHES_STEP);
  const [stopped, setStopped] = useState(false);
  const [error, setError] = useState<unknown>();
  const [, render] = useReducer((count: number) => count + 1, 0);
  const running = !stopped && !error && !search.done && search.rows.length < wanted;
  useEffect(() => {
    if (!running) return;
    const ended = new AbortController();
    const run = async () => {
      while (!search.done && search.rows.length < wanted) {
        await search.advance(ended.signal);
        render();
      }
    };
    run().catch((failure) => ended.signal.aborted || setError(failure));
    return () => ended.abort();
  }, [search, running, wanted]);

  // It has no data, and runs only when `refreshBuckets` announces a change.
  const refresh = useQuery({
    queryKey: [BUCKETS, bucket, "search", useId()],
    queryFn: async ({ signal }) => {
      if (stopped || search.scanned > REPEATED_OBJECTS_MAX) await search.recheck(signal).then(render);
      else setSearch(begin());
      return null;
    },
    initialData: null,
    staleTime: Number.POSITIVE_INFINITY,
    gcTime: 0,
  });
  const resume = () => {
    setWanted(search.rows.length + MATCHES_STEP);
    setStopped(false);
    setError(undefined);
  };
  const { rows, scanned, done } = search;
  return { rows, scanned, done, running, error: error ?? refresh.error, stop: () => setStopped(true), resume };
}
