// SPDX-License-Identifier: Apache-2.0

import type { Moment } from "../../s3/buckets";
import { formatExactTime } from "../../ui";
import { useOrigin, useViews } from "../queries";

/** The bucket name under which S3 shows `bucket` as of a whole second. */
export function viewNameAt(bucket: string, unixMs: number): string {
  return `${bucket}--at-${new Date(unixMs)
    .toISOString()
    .replace(/[-:]|\.\d+/g, "")
    .toLowerCase()}`;
}

function momentOfName(name: string): Moment | undefined {
  const [, bucket, snapshot, time] =
    name.match(/^(.+)--(?:snap-([a-z\d]+(?:-[a-z\d]+)*)|at-(\d{8}t\d{6}(?:\d{3})?)z)$/) ?? [];
  if (!bucket) return undefined;
  if (!time) return { bucket, snapshot };
  const unixMs = Date.parse(
    time
      .padEnd(18, "0")
      .replace(/(....)(..)(..)t(..)(..)(..)/, "$1-$2-$3T$4:$5:$6.")
      .concat("Z"),
  );
  return Number.isNaN(unixMs) ? undefined : { bucket, at_unix_ms: unixMs };
}

/** What `name` shows, if it is a view. */
export function useMoment(name: string): Moment | undefined {
  const listed = useViews().data?.find((view) => view.name === name);
  const { data } = useOrigin(name);
  // The request fails for an orphaned view, and for a key that may list only a prefix.
  return data === undefined ? (listed ?? momentOfName(name)) : data.moment;
}

export function momentText({ at_unix_ms, snapshot }: Omit<Moment, "bucket">): string {
  if (snapshot) return `in snapshot ${snapshot}`;
  return at_unix_ms === undefined ? "at an earlier time" : `as of ${formatExactTime(at_unix_ms)}`;
}
