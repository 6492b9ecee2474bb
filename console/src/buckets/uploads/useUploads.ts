// SPDX-License-Identifier: Apache-2.0

import { useQueryClient } from "@tanstack/react-query";
import { useSession } from "../../api";
import { refreshBuckets } from "../queries";
import { UploadQueue } from "./queue";

let current: { csrf: string; queue: UploadQueue } | undefined;

/** The session's queue. Another session does not see the uploads of an earlier one. */
export function useUploads(): UploadQueue {
  const { csrf } = useSession();
  const queries = useQueryClient();
  if (current?.csrf !== csrf) {
    current?.queue.remove();
    current = { csrf, queue: new UploadQueue(() => refreshBuckets(queries)) };
  }
  return current.queue;
}
