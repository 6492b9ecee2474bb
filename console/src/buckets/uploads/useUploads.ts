// SPDX-License-Identifier: Apache-2.0

import { notifications } from "@mantine/notifications";
import { useQueryClient } from "@tanstack/react-query";
import { useSyncExternalStore } from "react";
import { type Session, useSession } from "../../api";
import { formatCount } from "../../ui";
import { refreshBuckets } from "../queries";
import { UploadQueue } from "./queue";

let current: { owner: string; queue: UploadQueue } | undefined;

/** Each login at a provider or a directory has another key. */
function ownerOf({ account, access_key, openid_name, directory_name }: Session): string {
  return JSON.stringify([account, openid_name || directory_name ? "" : access_key]);
}

/** The queue of the user who is logged in. */
export function useUploads(): UploadQueue {
  const owner = ownerOf(useSession());
  const queries = useQueryClient();
  current ??= { owner, queue: new UploadQueue(() => refreshBuckets(queries)) };
  return current.queue;
}

export function suspendUploads() {
  current?.queue.suspend();
}

/** Continues the uploads of the previous session if `session` is the same user's. Nobody else sees them. */
export function resumeUploads(session: Session) {
  if (!current) return;
  if (current.owner === ownerOf(session)) return current.queue.resume();
  const missing = current.queue.countMissing();
  if (missing > 0) {
    const message = `The previous login left ${formatCount(missing, "file")} not uploaded.`;
    notifications.show({ color: "orange", message, autoClose: false });
  }
  current.queue.remove();
  current = undefined;
}

/** How many files wait for the next login. */
export function useMissingUploads(): number {
  const queue = current?.queue;
  return useSyncExternalStore(queue?.subscribe ?? (() => () => {}), queue?.countMissing ?? (() => 0));
}
