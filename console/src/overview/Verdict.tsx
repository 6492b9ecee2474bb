// SPDX-License-Identifier: Apache-2.0

import { groupsWithoutLeader, type Status } from "../cluster/status";

function stateOf(status: Status): [tone: string, label: string] {
  const { redundancy } = status;
  if (groupsWithoutLeader(status).length > 0) return ["bad", "Unavailable"];
  if (redundancy?.objects_unavailable) return ["bad", "Data unavailable"];
  if (redundancy?.degraded) return ["warn", "Degraded"];
  if (!redundancy?.known) return ["unknown", "Unknown"];
  return redundancy.disk_losses ? ["good", "Healthy"] : ["warn", "Not redundant"];
}

function Tolerance({ count, noun }: { count?: number; noun?: string }) {
  if (count === undefined) return null;
  return (
    <div className="verdict-figure">
      <b>{count}</b> {count === 1 ? noun : `${noun}s`} can fail
    </div>
  );
}

/** What the store survives now, in the words of `ballast status`. */
export function Verdict({ status }: { status: Status }) {
  const { redundancy } = status;
  const [tone, label] = stateOf(status);
  return (
    <section className="verdict" data-tone={tone} aria-label="Redundancy">
      <div className="verdict-text wrap" aria-live="polite">
        <div className="verdict-state">{label}</div>
        <h2>{redundancy?.headline}</h2>
        <p>{redundancy?.details.join(" · ")}</p>
      </div>
      <Tolerance count={redundancy?.machine_losses} noun={redundancy?.failure_domain} />
      <Tolerance count={redundancy?.disk_losses} noun="disk" />
    </section>
  );
}
