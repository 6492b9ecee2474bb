// SPDX-License-Identifier: Apache-2.0
/// <reference types="node" />

import type { Readable } from "node:stream";
import type { AdminMethod, AdminMethods } from "./admin_types";

/** The requests and responses of the admin methods. */
export * as admin from "./admin_types";

export interface ClientOptions {
  /** HOST:PORT of one or more machines, also with commas between. Default: BALLAST_CLUSTER, or 127.0.0.1:7400. */
  endpoints?: string | readonly string[];
  /** The directory that `ballast credentials` wrote. Default: BALLAST_CREDENTIALS. Empty: no TLS. */
  credentials?: string;
  /** Objects and buckets are used with this key's rights, as over S3. It has no default, and excludes `admin`. */
  accessKeyId?: string;
  secretAccessKey?: string;
  /** Only for a temporary access key. */
  sessionToken?: string;
  /** The content of the cluster's ca.pem, for TLS without `credentials`. */
  ca?: string | Buffer;
  /** Whether to fail over to the machines that the cluster lists, besides `endpoints`. Default: true. */
  discover?: boolean;
  /** The default of `CallOptions.timeoutMs`. Default: 60,000. */
  timeoutMs?: number;
  /** How long a machine may take to accept a connection or answer a ping. Default: 5000; at least 1500. */
  keepaliveMs?: number;
}

export interface CallOptions {
  /** No further attempt starts after so long without progress. It does not limit a transfer. At most 600,000. */
  timeoutMs?: number;
  /** Ends the call with the signal's reason. A change may have been made by then. */
  signal?: AbortSignal;
}

export interface ConditionalOptions extends CallOptions {
  /** Fails with a PreconditionFailedError unless the object has this generation. For a put, 0: it must not exist. */
  ifGenerationMatch?: number;
}

export interface PutFileOptions extends ConditionalOptions {
  metadata?: Record<string, string>;
  /** 1 to 5 copies. Default: the store's protection. */
  replicas?: number;
}

export interface PutOptions extends PutFileOptions {
  /** The length of a stream, if it is known. A stream of another length stores nothing. */
  size?: number;
}

export interface GetOptions extends ConditionalOptions {
  offset?: number;
  /** Cut at the end of the object. Default: to the end. */
  length?: number;
}

export interface GetFileOptions extends GetOptions {
  /** Whether the content is flushed to disk before the file is replaced. Default: true. */
  sync?: boolean;
}

export interface ListOptions extends CallOptions {
  prefix?: string;
  startAfter?: string;
  /** Keys that contain it after the prefix are listed as one entry with `isPrefix`. */
  delimiter?: string;
  /** Entries for each request. Default and maximum: 1000. */
  pageSize?: number;
}

export interface PutResult {
  /** Grows with each write of the key. */
  generation: number;
  /** Of the whole object, in bytes. */
  size: number;
  /** Of the whole object. */
  crc32c: number;
}

export interface ObjectInfo extends PutResult {
  key: string;
  modified: Date;
  metadata: Record<string, string>;
  /** At rest. `size` and `crc32c` are those of the plaintext. */
  encrypted?: true;
  /** `crc32c` is 0, because this encrypted object was stored without one. */
  crc32cUnknown?: true;
}

export type ListEntry = (ObjectInfo & { isPrefix: false }) | { key: string; isPrefix: true };
export type Chunks = AsyncIterable<Uint8Array | string> | Iterable<Uint8Array | string>;
export type Body = Uint8Array | string | Chunks | (() => Chunks);

/** A client of one cluster, for any number of concurrent calls. It connects on first use. */
export class Client {
  constructor(options?: ClientOptions);
  readonly admin: Admin;
  /** The given endpoints, and those discovered so far. */
  readonly endpoints: string[];

  /** `created` is false if the caller has the bucket already. AlreadyExistsError if another user has it. */
  createBucket(bucket: string, options?: CallOptions): Promise<{ created: boolean }>;
  /**
   * Stores an object. After a failure it starts again at another machine, unless the body is a stream of which more
   * than 4 MiB have been read; pass a function that opens the stream instead. Do not modify a buffer until it returns.
   */
  put(key: string, body: Body, options?: PutOptions): Promise<PutResult>;
  putFile(key: string, path: string, options?: PutFileOptions): Promise<PutResult>;
  /** Reads an object or a range into memory. */
  get(key: string, options?: GetOptions): Promise<ObjectInfo & { data: Buffer }>;
  /** Writes a temporary file beside `path` and renames it. A failure leaves `path` as it was. */
  getFile(key: string, path: string, options?: GetFileOptions): Promise<ObjectInfo>;
  /** The content is complete only if the stream ends without an error. Destroy a stream that you abandon. */
  getStream(key: string, options?: GetOptions): Promise<ObjectInfo & { stream: Readable }>;
  stat(key: string, options?: CallOptions): Promise<ObjectInfo>;
  /** In the order of the keys' UTF-8 bytes. */
  list(options?: ListOptions): AsyncGenerator<ListEntry, void>;
  /** Returns the generation that was removed. */
  delete(key: string, options?: ConditionalOptions): Promise<{ generation: number }>;
  /** The current ring of a routing pool. It does not follow later changes. */
  ring(pool: string, options?: CallOptions): Promise<HashRing>;
  /** Later calls and attempts fail. An idle client does not keep the process alive, even if it is not closed. */
  close(): void;
}

/** The methods of ballast.v1.admin.Admin, such as `getStatus`. Those that stream return async iterators. */
export type Admin = {
  readonly [M in AdminMethod as Uncapitalize<M>]: (
    request?: AdminMethods[M]["request"],
    options?: CallOptions,
  ) => AdminMethods[M]["streams"] extends true
    ? AsyncGenerator<AdminMethods[M]["response"], void>
    : Promise<AdminMethods[M]["response"]>;
};

export interface AdminOptions {
  /** URLs of one or more S3 endpoints of the store, also with commas between. Default: AWS_ENDPOINT_URL. */
  endpoints?: string | readonly string[];
  /** Default: AWS_ACCESS_KEY_ID. */
  accessKeyId?: string;
  /** Default: AWS_SECRET_ACCESS_KEY. */
  secretAccessKey?: string;
  /** The certificate authorities of HTTPS, in PEM. Default: those of Node. */
  ca?: string | Buffer;
  /** The default of `CallOptions.timeoutMs`. Default: 60,000. */
  timeoutMs?: number;
}

/** Administration with an access key, through the S3 port. */
export function createAdmin(options?: AdminOptions): Admin;

/** The part of a response of `getPool` that defines a ring. */
export interface PoolMembers {
  servers: readonly { id: string; points: number }[];
  version?: number;
}

/** Consistent hashing, with the same routes as the cluster computes. */
export class HashRing {
  /** `servers`: ids with their numbers of points. */
  constructor(servers: Iterable<readonly [string, number]>, version?: number);
  static fromPool(pool: PoolMembers): HashRing;
  /** A server of weight 1 has `pointsPerWeight` points, by default 1024. */
  static fromWeights(weights: Record<string, number>, pointsPerWeight?: number): HashRing;
  /** Of the pool; 0 without one. */
  readonly version: number;
  /** The owner of a key, unless no server has points. */
  route(key: string | Uint8Array): string | undefined;
  /** The owner and then its fallbacks, by default all. */
  successors(key: string | Uint8Array, count?: number): string[];
}

export interface ErrorDetails {
  code: string;
  reason?: string;
  s3Code?: string;
  cause?: unknown;
}

/** Errors of your own streams, files and signals are passed on unchanged; all others are of this class. */
export class BallastError extends Error {
  constructor(message: string, details: ErrorDetails);
  /** The name of the gRPC status code, such as "NOT_FOUND". */
  readonly code: string;
  /** A reason of protos/errors.proto, such as "OBJECT_NOT_FOUND", or empty. */
  readonly reason: string;
  /** Such as "NoSuchBucket", if a rule of the S3 endpoint refused the call; otherwise empty. */
  readonly s3Code: string;
}
export class AlreadyExistsError extends BallastError {}
/** The content does not match its CRC32C. */
export class ChecksumError extends BallastError {}
export class InvalidArgumentError extends BallastError {}
export class NotFoundError extends BallastError {}
/** The object was replaced or deleted while it was read. */
export class ObjectChangedError extends BallastError {}
/** The change may have been made, or may still be made. `cause` is the last failure. */
export class OutcomeUnknownError extends BallastError {}
/** The range starts beyond the end of the object. */
export class OutOfRangeError extends BallastError {}
export class PermissionDeniedError extends BallastError {}
/** The state of the store forbids the call. The reason is GENERATION_MISMATCH for `ifGenerationMatch`. */
export class PreconditionFailedError extends BallastError {}
/** There is no space, a quota is reached, or the servers remained overloaded. */
export class ResourceExhaustedError extends BallastError {}
export class UnauthenticatedError extends BallastError {}
/** No machine completed the call in time. Nothing was changed. */
export class UnavailableError extends BallastError {}
