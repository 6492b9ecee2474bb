// SPDX-License-Identifier: Apache-2.0

import type { IntegrationKind } from "../api/admin_types";
import { withoutFlags } from "../ui/flags";

export const VAULT = "kms_vault";
export const LDAP = "identity_ldap";

const TARGET_TYPES: Record<string, string> = { kafka: "Kafka", amqp: "AMQP", webhook: "Webhook" };

/** Such as "Kafka: orders". */
export function targetName(arn: string): string {
  const [, partition, , , id, type = ""] = arn.split(":");
  const label = partition === "minio" && TARGET_TYPES[type];
  if (!label) return arn;
  return id === "_" ? label : `${label}: ${id}`;
}

export function entryName(entry: string, { kind, label }: IntegrationKind): string {
  return label + entry.slice(kind.length).replace(":", ": ");
}

/** A message of the server, without its final advice about a flag of `ballast`. */
export function asSentence(message: string): string {
  const text = withoutFlags(message.replace(/[;.] [^;.]*--(skip-\w+|force)\b.*$/, ""));
  return text.replace(/^[a-z](?=[a-z]* )/, (first) => first.toUpperCase());
}

/** The same, with the form's labels in place of keys. */
export function inFormWords(message: string, { kind, fields }: IntegrationKind): string {
  const labelled = (word: string, verb = "", key?: string, value?: string) => {
    const label = fields.find((field) => field.key === key)?.label;
    // A key such as "topic" is also an ordinary word.
    if (!label || !(verb || value || key?.includes("_"))) return word;
    return `${verb}“${label}”${value ? ` ${value}` : ""}`;
  };
  const text = message
    .replace(new RegExp(`(^|: )${kind}(:[\\w-]+)?: `, "g"), "$1")
    .replace(`entry of ${VAULT} (MINIO_KMS_VAULT_*)`, "key service")
    // Quoted text is the user's input.
    .replace(/(?<![^\s(])(?:'[^']*'|"[^"]*"|(check |set )?([a-z_]+)(?:=(on|off))?\b)/g, labelled);
  return asSentence(text);
}
