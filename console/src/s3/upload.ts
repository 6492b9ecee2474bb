// SPDX-License-Identifier: Apache-2.0

import { isInterruption, retrying } from "./error";
import { putWithProgress, request, requestXml } from "./request";
import { Slots } from "./slots";
import type { ObjectRef, Query } from "./target";
import { element, text } from "./xml";

// A multiple of the store's chunk size.
const PART_BYTES = 16 * 1024 * 1024;
const PARTS_MAX = 10_000;

/** Browsers open six connections to a host, and the pages need some of them. */
export const TRANSFERS_MAX = 3;
const transfers = new Slots(TRANSFERS_MAX);

/** The upload of one file. After an interruption, `run` continues with the parts that are missing. */
export class Upload {
  private uploadId?: string;
  private readonly etags = new Map<number, string>();
  private readonly sentByPart = new Map<number, number>();

  constructor(
    readonly object: ObjectRef,
    readonly file: File,
  ) {}

  get sentBytes(): number {
    return [...this.sentByPart.values()].reduce((sum, bytes) => sum + bytes, 0);
  }

  /** Any other failure, and an abort through `signal`, discards the parts. */
  async run(signal: AbortSignal, onProgress: () => void): Promise<void> {
    const headers = { "Content-Type": this.file.type || "application/octet-stream" };
    try {
      if (this.file.size <= PART_BYTES) await this.send(1, this.file, { headers }, signal, onProgress);
      else await this.runMultipart(headers, signal, onProgress);
    } catch (error) {
      if (signal.aborted || !isInterruption(error)) await this.discard();
      throw error;
    }
  }

  /** Aborts the multipart upload, if there is one. If that fails, the store removes it after a week. */
  async discard(): Promise<void> {
    const { uploadId } = this;
    this.uploadId = undefined;
    this.etags.clear();
    this.sentByPart.clear();
    if (uploadId) await request("DELETE", this.object, { query: { uploadId } }).catch(() => undefined);
  }

  private async runMultipart(headers: Record<string, string>, signal: AbortSignal, onProgress: () => void) {
    // Without the signal, because `discard` needs the id.
    this.uploadId ??= text(await requestXml("POST", this.object, { query: { uploads: "" }, headers }), "UploadId");
    const { uploadId, file } = this;
    const partBytes = PART_BYTES * Math.ceil(file.size / PART_BYTES / PARTS_MAX);
    const numbers = Array.from({ length: Math.ceil(file.size / partBytes) }, (_, index) => index + 1);
    const missing = numbers.filter((number) => !this.etags.has(number));
    const failures: unknown[] = [];
    const sendMissing = async () => {
      for (let number = missing.shift(); number && failures.length === 0; number = missing.shift()) {
        const part = file.slice((number - 1) * partBytes, number * partBytes);
        const query = { uploadId, partNumber: String(number) };
        this.etags.set(number, await this.send(number, part, { query }, signal, onProgress));
      }
    };
    await Promise.all(
      Array.from({ length: TRANSFERS_MAX }, () => sendMissing().catch((error) => failures.push(error))),
    );
    if (failures.length > 0) throw failures[0];
    signal.throwIfAborted();
    const parts = numbers.map((number) =>
      element("Part", element("PartNumber", String(number)), element("ETag", this.etags.get(number))),
    );
    await requestXml("POST", this.object, { query: { uploadId }, body: element("CompleteMultipartUpload", ...parts) });
  }

  private send(
    number: number,
    body: Blob,
    options: { query?: Query; headers?: Record<string, string> },
    signal: AbortSignal,
    onProgress: () => void,
  ): Promise<string> {
    const report = (bytes: number) => {
      this.sentByPart.set(number, bytes);
      onProgress();
    };
    return retrying(() =>
      transfers
        .run(() => putWithProgress(this.object, body, { ...options, signal }, report))
        .catch((error) => {
          report(0);
          throw error;
        }),
    );
  }
}
