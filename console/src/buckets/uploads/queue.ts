// SPDX-License-Identifier: Apache-2.0

import { ApiError } from "../../api";
import { isInterruption } from "../../s3/error";
import { Slots } from "../../s3/slots";
import { TRANSFERS_MAX, type Upload } from "../../s3/upload";

export interface Job {
  readonly id: number;
  readonly upload: Upload;
  state: "waiting" | "running" | "done" | "failed";
  error?: string;
  /** Whether it has failed only because the server or the session was gone. */
  interrupted?: boolean;
  readonly cancel: AbortController;
}

const RENDER_INTERVAL_MS = 100;
const REFRESH_INTERVAL_MS = 1000;

/** Calls `action` once, `delayMs` after the first of a burst of calls. */
function coalesced(action: () => void, delayMs: number): () => void {
  let scheduled = false;
  return () => {
    if (scheduled) return;
    scheduled = true;
    setTimeout(() => {
      scheduled = false;
      action();
    }, delayMs);
  };
}

/** The uploads of a user. It does not belong to a component, so uploads continue on every page. */
export class UploadQueue {
  private readonly jobs = new Set<Job>();
  private readonly listeners = new Set<() => void>();
  private readonly slots = new Slots(TRANSFERS_MAX);
  private readonly refreshSoon: () => void;
  private snapshot: readonly Job[] = [];
  private unfinished = 0;
  private nextId = 0;
  private suspended = false;

  /** `refresh` is called after objects were stored. */
  constructor(private readonly refresh: () => void) {
    this.refreshSoon = coalesced(() => this.unfinished > 0 && refresh(), REFRESH_INTERVAL_MS);
    window.addEventListener("beforeunload", (event) => {
      if (this.unfinished > 0 || (this.suspended && this.countMissing() > 0)) event.preventDefault();
    });
  }

  readonly subscribe = (listener: () => void) => {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  };

  readonly getJobs = () => this.snapshot;

  /** The files that are not stored yet. */
  readonly countMissing = () => [...this.jobs].filter((job) => job.state !== "done").length;

  /** Sends no further file, because the next login may be another user's. */
  suspend() {
    this.suspended = true;
  }

  resume() {
    this.suspended = false;
    this.retry([...this.jobs].filter((job) => job.interrupted));
  }

  add(uploads: Upload[]) {
    if (this.unfinished === 0) this.remove([...this.jobs].filter((job) => job.state === "done"));
    for (const upload of uploads) {
      const job: Job = { id: this.nextId++, upload, state: "waiting", cancel: new AbortController() };
      this.jobs.add(job);
      void this.run(job);
    }
  }

  retry(jobs: readonly Job[]) {
    for (const job of jobs) if (job.state === "failed" && this.jobs.has(job)) void this.run(job);
  }

  /** Cancels those that are not done, and discards their parts. */
  remove(jobs: readonly Job[] = [...this.jobs]) {
    for (const job of jobs) {
      job.cancel.abort();
      if (job.state === "failed") void job.upload.discard();
      this.jobs.delete(job);
    }
    this.changed();
  }

  private readonly changed = coalesced(() => {
    this.snapshot = [...this.jobs];
    for (const listener of this.listeners) listener();
  }, RENDER_INTERVAL_MS);

  private async run(job: Job) {
    job.state = "waiting";
    this.unfinished++;
    this.changed();
    try {
      await this.slots.run(async () => {
        if (job.cancel.signal.aborted) return job.upload.discard();
        if (this.suspended) throw new ApiError(401, "LoginRequired", "The session has ended.");
        job.state = "running";
        await job.upload.run(job.cancel.signal, this.changed);
      });
      job.state = "done";
    } catch (error) {
      job.state = "failed";
      job.error = (error as Error).message;
      job.interrupted = isInterruption(error);
    }
    this.changed();
    if (--this.unfinished === 0) this.refresh();
    else this.refreshSoon();
  }
}
