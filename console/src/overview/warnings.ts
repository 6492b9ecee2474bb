// SPDX-License-Identifier: Apache-2.0

import type { FindingCode, FindingSubject } from "../api/admin_types";
import type { Status } from "../cluster/status";

export interface Warning {
  severe?: boolean;
  /** It follows from how the store was set up, and is not urgent. */
  advice?: boolean;
  /** The problem and what to do. */
  text: string;
  /** The command that `text` leads up to. */
  command?: string;
  /** The page on which to act. */
  link?: { to: string; label: string };
}

const severeCodes = new Set<FindingCode>([
  "CODE_DISK_FAILED",
  "CODE_MACHINE_DOWN",
  "CODE_VOTER_DOWN",
  "CODE_NOT_SECURED",
  "CODE_SEALING_KEY_MISSING",
]);

const adviceCodes = new Set<FindingCode>([
  "CODE_SPACE_SAVINGS",
  "CODE_BACKUPS_ON_DATA_DISKS",
  "CODE_SEALING_KEY_NOT_COPIED",
]);

const replicationLink = { to: "/replication", label: "Show replication" };
const integrationsLink = { to: "/integrations", label: "Show integrations" };
const linksByCode: Partial<Record<FindingCode, Warning["link"]>> = {
  CODE_KEY_SERVICE_UNAVAILABLE: integrationsLink,
  CODE_DIRECTORY_UNAVAILABLE: integrationsLink,
  CODE_EVENT_BACKLOG: integrationsLink,
};

function linkTo({ kind, server_id }: FindingSubject): Warning["link"] {
  if (server_id) return { to: `/disks/${encodeURIComponent(server_id)}`, label: "Show disk" };
  if (kind === "KIND_DISK" || kind === "KIND_MACHINE") return { to: "/disks", label: "Show disks" };
  return kind === "KIND_STORE" ? undefined : { to: "/groups", label: "Show metadata" };
}

function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** The findings that call for attention, in the store's order. The verdict covers the others. */
export function warningsOf({ findings }: Status): Warning[] {
  return findings.flatMap(({ code, severity, subject, text, remedy }) => {
    if (!remedy && severity !== "SEVERITY_WARNING" && severity !== "SEVERITY_CRITICAL") return [];
    // A disk's name keeps its case.
    const problem = subject?.kind === "KIND_DISK" ? text : capitalized(text);
    return {
      severe: severity === "SEVERITY_CRITICAL" || severeCodes.has(code),
      advice: severity === "SEVERITY_NOTICE" && adviceCodes.has(code),
      text: remedy ? `${problem}. ${capitalized(remedy.text)}${remedy.command ? ":" : "."}` : `${problem}.`,
      command: remedy?.command,
      link: code.startsWith("CODE_REPLICATION_")
        ? replicationLink
        : (linksByCode[code] ?? (subject && linkTo(subject))),
    };
  });
}
