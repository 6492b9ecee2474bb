// SPDX-License-Identifier: Apache-2.0

import type { ReplicationStatus } from "../api/admin_types";
import { formatBytes, formatCount } from "../ui";
import { completeText, stateOf } from "./progress";
import { useProgress } from "./queries";

function Figure({ count, noun }: { count: number; noun: string }) {
  return (
    <div className="verdict-figure">
      <b>{formatCount(count)}</b> {count === 1 ? "key" : "keys"} {noun}
    </div>
  );
}

function detailOf(status: ReplicationStatus): string {
  const pending = status.pending_bytes > 0 ? ` ${formatBytes(status.pending_bytes)} remain to be sent.` : "";
  if (status.complete_unix_ms === undefined) return `Some existing objects have not been copied yet.${pending}`;
  return `Every change of an object up to this time has arrived at all destinations.${pending}`;
}

/** How current all copies are. Renders nothing without rules, or if the figures could not be refreshed. */
export function Summary() {
  const { data: status, error } = useProgress();
  if (error || !status?.targets.length) return null;
  const { tone, label } = stateOf([...status.targets, ...status.settings]);
  return (
    <section className="verdict" data-tone={tone} aria-label="State of replication">
      <div className="verdict-text wrap">
        <div className="verdict-state" aria-live="polite">
          {label}
        </div>
        <h2>{completeText(status.complete_unix_ms)}</h2>
        <p>{detailOf(status)}</p>
      </div>
      <Figure count={status.pending_keys} noun="pending" />
      <Figure count={status.failing_keys} noun="failing" />
    </section>
  );
}
