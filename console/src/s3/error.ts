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

export function errorOfResponse(status: number, body: string, knownMessage?: string): ApiError {
  const [code, message] = details(status, body);
  return new ApiError(status, code, describeError(code, knownMessage ?? message));
}

export function describeError(code: string, message: string): string {
  return message ? withoutFlags(message.charAt(0).toUpperCase() + message.slice(1)) : code;
}

export function hasStatus(error: unknown, ...statuses: number[]): boolean {
  return error instanceof ApiError && statuses.includes(error.status);
}

export function isDenied(error: unknown): boolean {
  return hasStatus(error, 403);
}

/** Whether the same request may succeed later. */
export function isTransient(error: unknown): boolean {
  return hasStatus(error, 0, 500, 502, 503, 504);
}

/** The same, but it may take another login. */
export function isInterruption(error: unknown): boolean {
  return isTransient(error) || hasStatus(error, 401);
}

const RETRY_DELAYS_MS = [500, 2000];

/** Repeats a request a few times while its failure is transient. */
export async function retrying<T>(send: () => Promise<T>): Promise<T> {
  for (let attempt = 0; ; attempt++) {
    try {
      return await send();
    } catch (error) {
      const delayMs = RETRY_DELAYS_MS[attempt];
      if (delayMs === undefined || !isTransient(error)) throw error;
      await new Promise((resolve) => setTimeout(resolve, delayMs));
    }
  }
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
