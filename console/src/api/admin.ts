// SPDX-License-Identifier: Apache-2.0

import type { AdminError, AdminRequest, AdminResponse, StreamingMethod, UnaryMethod } from "./admin_types";
import { ApiError, apiRequest, NOTHING_EDITED } from "./http";

/** What a form calls each flag or argument of `ballast` that an error may name, such as `{ "--expires": "Expires" }`. */
type Labels = Record<string, string>;

/** A request without fields is a record of any key. */
type FieldOf<M extends UnaryMethod> = string extends keyof AdminRequest<M> ? never : keyof AdminRequest<M>;
/** The methods that replace a state, and must be told which. */
type SaveMethod = { [M in UnaryMethod]: "edited" extends FieldOf<M> ? M : never }[UnaryMethod];
export type PlainMethod = Exclude<UnaryMethod, SaveMethod>;

type StreamLine<Result> = { result: Result } | { done: true } | { error: AdminError };

function withLabels(message: string, labels: Labels): string {
  // Quoted text is the user's input.
  return message.replace(/(?<!\S)(?:'[^']*'|"[^"]*"|--[a-z-]+|[A-Z]+\b)/g, (word) => labels[word] ?? word);
}

async function post(method: UnaryMethod, request: object, labels: Labels) {
  try {
    return await (await apiRequest(`api/admin/${method}`, request)).json();
  } catch (error) {
    if (error instanceof ApiError) error.message = withLabels(error.message, labels);
    throw error;
  }
}

/** Calls a method of the admin service. Throws an ApiError if it fails. */
export function callAdmin<M extends PlainMethod>(
  method: M,
  request: AdminRequest<M> = {},
  labels: Labels = {},
): Promise<AdminResponse<M>> {
  return post(method, request, labels);
}

/** The same for a save. `edited` is what the user saw when the edit began; the server refuses it if that is stale. */
export function saveAdmin<M extends SaveMethod>(
  method: M,
  edited: NonNullable<AdminRequest<M>["edited"]> | typeof NOTHING_EDITED,
  request: Omit<AdminRequest<M>, "edited">,
  labels: Labels = {},
): Promise<AdminResponse<M>> {
  return post(method, edited === NOTHING_EDITED ? request : { ...request, edited }, labels);
}

/** The complete lines of a body, until it ends or breaks off. */
async function* linesOf(response: Response): AsyncGenerator<string> {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (;;) {
    const piece = await reader?.read().catch(() => undefined);
    if (!piece || piece.done) return;
    const lines = (rest + piece.value).split("\n");
    rest = lines.pop() ?? "";
    yield* lines;
  }
}

/** The results of a stream as they arrive. Throws an ApiError unless it is complete. `signal` ends the call. */
export async function* streamAdmin<M extends StreamingMethod>(
  method: M,
  request: AdminRequest<M>,
  signal?: AbortSignal,
): AsyncGenerator<AdminResponse<M>> {
  const response = await apiRequest(`api/admin/${method}`, request, signal);
  for await (const json of linesOf(response)) {
    const line: StreamLine<AdminResponse<M>> = JSON.parse(json);
    if ("done" in line) return;
    if ("error" in line) throw new ApiError(response.status, line.error.code, line.error.text);
    yield line.result;
  }
  throw new ApiError(0, "Unreachable", "The connection to the server was lost. The change may have been made.");
}

/** Waits for the end of a stream, and returns all its results. */
export async function collectAdmin<M extends StreamingMethod>(
  method: M,
  request: AdminRequest<M>,
): Promise<AdminResponse<M>[]> {
  const results: AdminResponse<M>[] = [];
  for await (const result of streamAdmin(method, request)) results.push(result);
  return results;
}
