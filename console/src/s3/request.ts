// SPDX-License-Identifier: Apache-2.0

// Sends S3 requests through /api/s3. A failure is an ApiError with S3's error code.

import { ApiError, apiFetch, csrfToken, reportSessionEnd } from "../api";
import { errorOfResponse } from "./error";
import { type Query, type Resource, urlOf } from "./target";
import { parseXml, serializeXml } from "./xml";

interface Options {
  query?: Query;
  headers?: Record<string, string>;
  body?: Element | string;
  signal?: AbortSignal;
}

export async function request(method: string, resource: Resource, options: Options = {}): Promise<Response> {
  const { query, headers, signal } = options;
  const body = options.body instanceof Element ? serializeXml(options.body) : options.body;
  const response = await apiFetch(urlOf(resource, query), { method, headers, body, signal });
  if (!response.ok) throw errorOfResponse(response.status, await response.text());
  return response;
}

/** The root element of the response. */
export async function requestXml(method: string, resource: Resource, options?: Options): Promise<Element> {
  return rootOf(await request(method, resource, options));
}

export async function rootOf(response: Response): Promise<Element> {
  const body = await response.text();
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
