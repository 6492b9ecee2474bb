// SPDX-License-Identifier: Apache-2.0

import { useId, useLayoutEffect, useSyncExternalStore } from "react";

const losses = new Map<string, string>();
const listeners = new Set<() => void>();

function changed() {
  for (const listener of listeners) listener();
}

function subscribe(listener: () => void) {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

/** While there is a `loss`, leaving the page takes a confirmation. It is a sentence on what would be lost. */
export function useUnsaved(loss: string | false) {
  const id = useId();
  useLayoutEffect(() => {
    if (!loss) return;
    const ask = (event: Event) => event.preventDefault();
    window.addEventListener("beforeunload", ask);
    losses.set(id, loss);
    changed();
    return () => {
      window.removeEventListener("beforeunload", ask);
      losses.delete(id);
      changed();
    };
  }, [id, loss]);
}

/** What leaving the page would lose, if anything. */
export function useLoss(): string | undefined {
  return useSyncExternalStore(subscribe, () => [...losses.values()].at(-1));
}
