// SPDX-License-Identifier: Apache-2.0

/** The service if `bucket` is absent, a bucket if `key` is absent, and otherwise an object. */
export interface Resource {
  bucket?: string;
  key?: string;
  versionId?: string;
}

/** The current version if `versionId` is absent. */
export interface ObjectRef extends Resource {
  bucket: string;
  key: string;
}

export type Query = Record<string, string | undefined>;

/** The request target of S3, which is also the form of a copy's source. */
export function targetOf({ bucket, key, versionId }: Resource, query: Query = {}): string {
  const segments = bucket === undefined ? [] : [bucket, ...(key?.split("/") ?? [])];
  const parameters = Object.entries({ ...query, versionId }).flatMap(([name, value]) =>
    value === undefined ? [] : [`${name}=${encodeURIComponent(value)}`],
  );
  const path = `/${segments.map(encodeURIComponent).join("/")}`;
  return parameters.length > 0 ? `${path}?${parameters.join("&")}` : path;
}

export function urlOf(resource: Resource, query?: Query): string {
  return `api/s3?target=${encodeURIComponent(targetOf(resource, query))}`;
}
