// SPDX-License-Identifier: Apache-2.0

// Sends S3 requests through /api/s3. A failure is an ApiError with S3's error code.

import { ApiError, apiFetch, csrfToken, NOTHING_EDITED, reportSessionEnd } from "../api";
import { errorOfResponse, unlessAbsent } from "./error";
import { type Query, type Resource, urlOf } from "./target";
import { parseXml, serializeXml } from "./xml";

interface Options {
  query?: Query;
  headers?: Record<string, string>;
  body?: Element | string;
  signal?: AbortSignal;
}

/** A write cannot name the subresource of a setting. That takes `saveSetting`. */
type WriteOptions = Omit<Options, "query"> & { query?: { uploadId?: string; uploads?: ""; delete?: "" } };
type Call =
  | [method: "GET" | "HEAD", resource: Resource, options?: Options]
  | [method: "PUT" | "POST" | "DELETE", resource: Resource, options?: WriteOptions];

/** Something that was read, with the server's name for its state. */
export interface Stated {
  state: string;
}
export type Edited = Stated | typeof NOTHING_EDITED;

function send(method: string, resource: Resource, { query, headers, body, signal }: Options = {}): Promise<Response> {
  const text = body instanceof Element ? serializeXml(body) : body;
  return apiFetch(urlOf(resource, query), { method, headers, body: text, signal });
}

async function succeeded(response: Response): Promise<Response> {
  if (response.ok) return response;
  // A response to HEAD has its message in a header.
  const message = response.headers.get("x-minio-error-desc")?.slice(1, -1);
  throw errorOfResponse(response.status, await response.text(), message);
}

export async function request(...[method, resource, options]: Call): Promise<Response> {
  return succeeded(await send(method, resource, options));
}

/** The root element of the response. */
export async function requestXml(...call: Call): Promise<Element> {
  return rootOf(await request(...call));
}

/** A setting of a bucket or an object. It has no `response` if S3 reports it as absent, with the error `absent`. */
export async function readSetting(resource: Resource, subresource: string, absent = "") {
  const response = await send("GET", resource, { query: { [subresource]: "" } });
  const state = response.headers.get("x-amz-ballast-state") ?? "";
  return { response: await unlessAbsent(absent, succeeded(response)), state };
}

/** The same for an XML document. */
export async function readXmlSetting(...setting: Parameters<typeof readSetting>) {
  const { response, state } = await readSetting(...setting);
  return { root: response && (await rootOf(response)), headers: response?.headers, state };
}

/** Removes the setting if there is no body. The server refuses the save if `edited` is stale. */
export async function saveSetting(
  resource: Resource,
  subresource: string,
  edited: Edited,
  { body, headers }: Pick<Options, "body" | "headers">,
): Promise<void> {
  const named = edited === NOTHING_EDITED ? headers : { ...headers, "x-amz-ballast-edited": edited.state };
  await succeeded(
    await send(body ? "PUT" : "DELETE", resource, { query: { [subresource]: "" }, headers: named, body }),
  );
}

export async function rootOf(response: Response): Promise<Element> {
  return rootIn(await response.text());
}

export function rootIn(body: string): Element {
  const root = parseXml(body.trimStart());
  if (!root) throw new ApiError(502, "InvalidResponse", "The server's response is not valid XML.");
  // A long copy or completion can fail after its status was sent.
  if (root.localName === "Error") throw errorOfResponse(500, body.trimStart());
  return root;
}

/** Resolves to the ETag. Only XMLHttpRequest reports the progress of an upload over HTTP/1.1. */
export function putWithProgress(
  resource: Resource,
  body: Blob,
  { query, headers, signal }: Omit<Options, "body"> & { signal: AbortSignal },
  onProgress: (sentBytes: number) => void,
): Promise<string> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const xhr = new XMLHttpRequest();
    const abort = () => xhr.abort();
    xhr.open("PUT", urlOf(resource, query));
    for (const [name, value] of Object.entries({ ...headers, "X-Ballast-Csrf": csrfToken() })) {
      xhr.setRequestHeader(name, value);
    }
    xhr.upload.onprogress = (event) => onProgress(event.loaded);
    xhr.onloadend = () => {
      signal.removeEventListener("abort", abort);
      if (xhr.status === 401) reportSessionEnd();
      if (xhr.status === 200) resolve(xhr.getResponseHeader("ETag") ?? "");
      else reject(signal.aborted ? signal.reason : errorOfResponse(xhr.status, xhr.responseText));
    };
    signal.addEventListener("abort", abort);
    xhr.send(body);
  });
}
