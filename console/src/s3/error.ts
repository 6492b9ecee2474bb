// SPDX-License-Identifier: Apache-2.0

import { ApiError } from "../api";
import { withoutFlags } from "../ui/flags";
import { parseXml, text } from "./xml";

// A response to HEAD has no body.
const BY_STATUS: Record<number, [code: string, message: string]> = {
  0: ["Unreachable", "The connection to the server failed."],
  403: ["AccessDenied", "Access denied: your access key may not read this object."],
  404: ["NotFound", "The object does not exist."],
};

function details(status: number, body: string): [code: string, message: string] {
  const root = body.startsWith("<") ? parseXml(body) : undefined;
  if (root) return [text(root, "Code"), text(root, "Message")];
  try {
    const json = JSON.parse(body);
    return [json.error, json.message];
  } catch {
    return BY_STATUS[status] ?? ["HttpError", `The server responded with status ${status}.`];
  }
}

export function errorOfResponse(status: number, body: string): ApiError {
  const [code, message] = details(status, body);
  return new ApiError(status, code, describeError(code, message));
}

export function describeError(code: string, message: string): string {
  return message ? withoutFlags(message.charAt(0).toUpperCase() + message.slice(1)) : code;
}

export function isDenied(error: unknown): boolean {
  return error instanceof ApiError && error.status === 403;
}

/** Whether the same request may succeed later. */
export function isTransient(error: unknown): boolean {
  return error instanceof ApiError && [0, 500, 502, 503, 504].includes(error.status);
}

/** The same, but it may take another login. */
export function isInterruption(error: unknown): boolean {
  return isTransient(error) || (error instanceof ApiError && error.status === 401);
}

/** Resolves to undefined if `request` fails with `code`, which is how S3 reports an absent setting. */
export async function unlessAbsent<T>(code: string, request: Promise<T>): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (error instanceof ApiError && error.code === code) return undefined;
    throw error;
  }
}
