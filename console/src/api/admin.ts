// SPDX-License-Identifier: Apache-2.0

import type { AdminError, AdminRequest, AdminResponse, StreamingMethod, UnaryMethod } from "./admin_types";
import { ApiError, apiRequest } from "./http";

/** What a form calls each flag or argument of `ballast` that an error may name, such as `{ "--expires": "Expires" }`. */
type Labels = Record<string, string>;

type StreamLine<Result> = { result: Result } | { done: true } | { error: AdminError };

function withLabels(message: string, labels: Labels): string {
  // Quoted text is the user's input.
  return message.replace(/(?<!\S)(?:'[^']*'|"[^"]*"|--[a-z-]+|[A-Z]+\b)/g, (word) => labels[word] ?? word);
}

/** Calls a method of the admin service. Throws an ApiError if it fails. */
export async function callAdmin<M extends UnaryMethod>(
  method: M,
  request: AdminRequest<M> = {},
  labels: Labels = {},
): Promise<AdminResponse<M>> {
  try {
    return await (await apiRequest(`api/admin/${method}`, request)).json();
  } catch (error) {
    if (error instanceof ApiError) error.message = withLabels(error.message, labels);
    throw error;
  }
}

/** Waits for the end of a stream, and returns all its results. Throws an ApiError unless it is complete. */
export async function collectAdmin<M extends StreamingMethod>(
  method: M,
  request: AdminRequest<M>,
): Promise<AdminResponse<M>[]> {
  const response = await apiRequest(`api/admin/${method}`, request);
  const results: AdminResponse<M>[] = [];
  const text = await response.text().catch(() => "");
  // What follows the last newline is empty, or part of a line.
  for (const json of text.split("\n").slice(0, -1)) {
    const line: StreamLine<AdminResponse<M>> = JSON.parse(json);
    if ("done" in line) return results;
    if ("error" in line) throw new ApiError(response.status, line.error.code, line.error.text);
    results.push(line.result);
  }
  throw new ApiError(0, "Unreachable", "The connection to the server was lost. The change may have been made.");
}
