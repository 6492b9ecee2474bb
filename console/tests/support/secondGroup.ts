// SPDX-License-Identifier: Apache-2.0

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { promisify } from "node:util";
import { freePorts } from "./ports";
import { programs, type Store } from "./store";

/** Starts a master as group 2 of `store`, and waits until it has its shards. The caller kills it. */
export async function joinSecondGroup(store: Store): Promise<ChildProcess> {
  const [status] = await store.ballast<{ cluster_id: string }>("status");
  const address = `127.0.0.1:${await freePorts(1)}`;
  const program = join(programs, "master");
  const directory = ["--folder", join(store.directory, "group2")];
  const identity = [
    "--cluster-id",
    `${status?.cluster_id}`,
    "--group",
    "2",
    "--node-id",
    "1",
    "--voters",
    `1=${address}`,
  ];
  await promisify(execFile)(program, ["format", ...directory, ...identity]);
  const master = spawn(program, ["run", ...directory, "--shardctl", store.cluster], { stdio: "ignore" });
  try {
    await once(master, "spawn");
    await store.ballast("group", "join", "2", address);
  } catch (error) {
    master.kill("SIGKILL");
    throw error;
  }
  return master;
}
