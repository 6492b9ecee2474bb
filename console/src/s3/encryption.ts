// SPDX-License-Identifier: Apache-2.0

import { unlessAbsent } from "./error";
import { request, requestXml } from "./request";
import { child, copyOf, element, optional, text } from "./xml";

export const SSE_S3 = "AES256";
export const SSE_KMS = "aws:kms";

export interface DefaultEncryption {
  /** Empty if the bucket has no default. */
  algorithm: string;
  /** For SSE-KMS; empty for the store's default key. */
  key: string;
}

const query = { encryption: "" };
const BY_DEFAULT = "ApplyServerSideEncryptionByDefault";

async function getRule(bucket: string): Promise<Element | undefined> {
  const absent = "ServerSideEncryptionConfigurationNotFoundError";
  return child(await unlessAbsent(absent, requestXml("GET", { bucket }, { query })), "Rule");
}

export async function getEncryption(bucket: string): Promise<DefaultEncryption> {
  const stored = child(await getRule(bucket), BY_DEFAULT);
  const key = text(stored, "KMSMasterKeyID").trim();
  return { algorithm: text(stored, "SSEAlgorithm").trim(), key: key.replace(/^arn:aws:kms:/, "") };
}

/** With an algorithm, the rule's other elements stay, such as the one that blocks SSE-C. */
export async function putEncryption(bucket: string, { algorithm, key }: DefaultEncryption): Promise<unknown> {
  if (!algorithm) return request("DELETE", { bucket }, { query });
  const others = [...((await getRule(bucket))?.children ?? [])].filter((part) => part.localName !== BY_DEFAULT);
  const keyId = optional("KMSMasterKeyID", algorithm === SSE_KMS ? key : "");
  const rule = element("Rule", element(BY_DEFAULT, element("SSEAlgorithm", algorithm), keyId), ...others.map(copyOf));
  return request("PUT", { bucket }, { query, body: element("ServerSideEncryptionConfiguration", rule) });
}
