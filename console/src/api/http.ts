// SPDX-License-Identifier: Apache-2.0

/** A failed request. `code` is the `error` field of the response, or "Unreachable" if there was no response. */
export class ApiError extends Error {
  constructor(
    readonly status: number,
    readonly code: string,
    message: string,
  ) {
    super(message);
  }
}

/** Whether a save was refused because its subject has changed since it was read. */
export function isStale(error: unknown): boolean {
  return error instanceof ApiError && error.code === "StaleEdit";
}

/** In place of the edited state, for a call that replaces nothing. */
export const NOTHING_EDITED = Symbol("nothing edited");

let token = "login";
let onSessionEnd = () => {};

/** The value for the header X-Ballast-Csrf. */
export function csrfToken(): string {
  return token;
}

export function setCsrfToken(value: string) {
  token = value;
}

export function setSessionEndHandler(handler: () => void) {
  onSessionEnd = handler;
}

/** Shows the login page. For requests that get status 401 without `apiFetch`, such as an XMLHttpRequest. */
export function reportSessionEnd() {
  onSessionEnd();
}

/** `fetch` with the CSRF header. Any status is returned; 401 also shows the login page. */
export async function apiFetch(path: string, init: RequestInit = {}): Promise<Response> {
  const headers = new Headers(init.headers);
  headers.set("X-Ballast-Csrf", token);
  let response: Response;
  try {
    response = await fetch(path, { cache: "no-store", ...init, headers });
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    throw new ApiError(0, "Unreachable", "The server does not respond. Check that it is running.");
  }
  if (response.status === 401) reportSessionEnd();
  return response;
}

/** GETs `path`, or POSTs `body` to it as JSON. Throws an ApiError unless the status is 2xx. */
export async function apiRequest(path: string, body?: unknown, signal?: AbortSignal): Promise<Response> {
  const post = { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) };
  const response = await apiFetch(path, { ...(body !== undefined && post), signal });
  if (response.ok) return response;
  const failure = await response.json().catch(() => ({}));
  throw new ApiError(response.status, failure.error ?? "Failed", failure.message ?? `HTTP status ${response.status}`);
}

export async function apiJson<T>(path: string, body?: unknown): Promise<T> {
  return (await apiRequest(path, body)).json();
}
