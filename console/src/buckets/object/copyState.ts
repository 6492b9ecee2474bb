// SPDX-License-Identifier: Apache-2.0

/** The wording of `ballast explain`. A test compares it with client/health/findings.cc. */
export const copyWordings: [standingPrefix: string, healthy: boolean, text: string][] = [
  ["counts, verified", true, "ok, verified"],
  ["counts, not verified", true, "ok"],
  ["just written", true, "ok, just written"],
  ["counts, though", false, "does not respond"],
  ["being trimmed", false, "no longer needed; will be deleted"],
  ["damaged", false, "damaged; never served"],
  ["missing", false, "missing"],
  ["not confirmed", false, "waiting for the disk to report"],
  ["on a server that was not heard", false, "waiting for the disk to report"],
  ["on a server whose disk has failed", false, "the disk has failed"],
  ["on a dead server", false, "does not respond"],
  ["does not count", false, "unavailable"],
];

export function stateOfCopy(standing: string): { healthy: boolean; text: string } {
  const [, healthy = false, text = standing] = copyWordings.find(([prefix]) => standing.startsWith(prefix)) ?? [];
  return { healthy, text };
}
