// SPDX-License-Identifier: Apache-2.0

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { startProxy } from "../../tools/proxy.mjs";
import { devBuild } from "./build";
import { freePorts } from "./ports";

export const programs = resolve(
  process.env.BALLAST_BIN ?? fileURLToPath(new URL("../../../build/release/bin", import.meta.url)),
);

export interface Key {
  access_key: string;
  secret_key: string;
}

export const rootKey: Key = { access_key: "console-test", secret_key: "console-test-secret" };

export interface StoreOptions {
  /** Directory names. The default is three disks. */
  disks?: string[];
  /** More arguments for ballastd. */
  flags?: string[];
}

/** A ballastd on temporary directories and free loopback ports. */
export class Store {
  /** The console's address. */
  url = "";
  s3Url = "";
  /** The directory that contains the disks. */
  directory = "";
  /** The shard controller's address. */
  cluster = "";
  private process?: ChildProcess;
  private closeProxy = () => {};

  async start({ disks = ["disk1", "disk2", "disk3"], flags = [] }: StoreOptions = {}): Promise<this> {
    this.directory ||= await mkdtemp(join(process.env.BALLAST_SCRATCH ?? tmpdir(), "ballast-console-"));
    this.cluster ||= `127.0.0.1:${await freePorts(disks.length + 4)}`;
    const addresses = [
      "--listen",
      "127.0.0.1:0",
      "--console-address",
      "127.0.0.1:0",
      "--cluster-address",
      this.cluster,
    ];
    const child = spawn(join(programs, "ballastd"), [...disks, ...addresses, ...flags], {
      cwd: this.directory,
      env: {
        HOME: this.directory,
        BALLASTD_ACCESS_KEY: rootKey.access_key,
        BALLASTD_SECRET_KEY: rootKey.secret_key,
        BALLASTD_ENCRYPTION_KEY_FILE: fileURLToPath(new URL("../../../tests/harness/master_key.txt", import.meta.url)),
      },
    });
    this.process = child;
    const greeting = await readGreeting(child);
    this.s3Url = greeting.match(/AWS_ENDPOINT_URL=(\S+)/)?.[1] ?? "";
    this.url = greeting.match(/console +(http\S+)/)?.[1] ?? "";
    if (!this.url) throw new Error(`ballastd printed no console address:\n${greeting}`);
    if (devBuild)
      ({ url: this.url, close: this.closeProxy } = await startProxy({ directory: devBuild, upstream: this.url }));
    return this;
  }

  /** Runs `ballast --json ARGUMENTS` in `directory`, and returns one value for each line of output. */
  async ballast<T = unknown>(...args: string[]): Promise<T[]> {
    const options = { cwd: this.directory, env: { HOME: this.directory, BALLAST_CLUSTER: this.cluster } };
    const { stdout } = await promisify(execFile)(join(programs, "ballast"), ["--json", ...args], options);
    return stdout.split("\n").flatMap((line) => (line ? [JSON.parse(line)] : []));
  }

  /** A new access key, made with these flags of `ballast key create`. */
  async createKey(...flags: string[]): Promise<Key> {
    const [key] = await this.ballast<{ id: string; secret: string }>("key", "create", ...flags);
    return { access_key: `${key?.id}`, secret_key: `${key?.secret}` };
  }

  /** Kills the process. `start` can be called again. */
  async stop() {
    this.closeProxy();
    if (this.process?.kill("SIGKILL")) await once(this.process, "exit");
  }

  async remove() {
    await this.stop();
    if (this.directory) await rm(this.directory, { recursive: true, force: true });
  }
}

function readGreeting(child: ChildProcess): Promise<string> {
  return new Promise((resolve, reject) => {
    let output = "";
    let log = "";
    child.stderr?.on("data", (data) => {
      log += data;
    });
    child.stdout?.on("data", (data) => {
      output += data;
      if (output.includes("ballast status")) resolve(output);
    });
    child.on("error", reject);
    child.on("close", () => reject(new Error(`ballastd exited:\n${output}${log}`)));
  });
}
