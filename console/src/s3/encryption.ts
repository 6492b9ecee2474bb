// SPDX-License-Identifier: Apache-2.0

import { child, editChild, setText, text, texts } from "./xml";

export const SSE_S3 = "AES256";
export const SSE_KMS = "aws:kms";

export interface DefaultEncryption {
  /** Empty if the bucket has no default. */
  algorithm: string;
  /** For SSE-KMS; empty for the store's default key. */
  key: string;
  blocksCustomerKeys: boolean;
}

const BY_DEFAULT = "ApplyServerSideEncryptionByDefault";
const BLOCKED = "BlockedEncryptionTypes";

export function encryptionIn(root: Element): DefaultEncryption {
  const stored = child(root, "Rule", BY_DEFAULT);
  return {
    algorithm: text(stored, "SSEAlgorithm").trim(),
    key: text(stored, "KMSMasterKeyID")
      .trim()
      .replace(/^arn:aws:kms:/, ""),
    blocksCustomerKeys: texts(child(root, "Rule", BLOCKED), "EncryptionType").includes("SSE-C"),
  };
}

export function changeEncryption(root: Element, change: Partial<DefaultEncryption>) {
  const { algorithm, key, blocksCustomerKeys } = { ...encryptionIn(root), ...change };
  if (!algorithm) return root.replaceChildren();
  editChild(root, "Rule", (rule) => {
    if ("algorithm" in change || "key" in change) {
      setText(rule, `${BY_DEFAULT}/SSEAlgorithm`, algorithm);
      setText(rule, `${BY_DEFAULT}/KMSMasterKeyID`, algorithm === SSE_KMS ? key.trim() : "");
    }
    if ("blocksCustomerKeys" in change) setText(rule, `${BLOCKED}/EncryptionType`, blocksCustomerKeys ? "SSE-C" : "");
  });
}
