// SPDX-License-Identifier: Apache-2.0

import { healthOf, noResponse } from "../cluster/health";
import type { Status } from "../cluster/status";

function Tolerance({ count, noun }: { count?: number; noun?: string }) {
  if (count === undefined) return null;
  return (
    <div className="verdict-figure">
      <b>{count}</b> {count === 1 ? noun : `${noun}s`} can fail
    </div>
  );
}

/** What the store survives now, in the words of `ballast status`. */
export function Verdict({ status, unanswered }: { status: Status; unanswered: boolean }) {
  const redundancy = unanswered ? undefined : status.redundancy;
  const { tone, label } = unanswered ? noResponse : healthOf(status);
  return (
    <section className="verdict" data-tone={tone} aria-label="Redundancy">
      <div className="verdict-text wrap" aria-live="polite">
        <div className="verdict-state">{label}</div>
        <h2>{unanswered ? "The figures below are the last known ones" : redundancy?.headline}</h2>
        <p>{redundancy?.details.join(" · ")}</p>
      </div>
      <Tolerance count={redundancy?.machine_losses} noun={redundancy?.failure_domain} />
      <Tolerance count={redundancy?.disk_losses} noun="disk" />
    </section>
  );
}
