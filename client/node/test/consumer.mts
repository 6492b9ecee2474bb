// SPDX-License-Identifier: Apache-2.0
// Compiled against the installed package, and never run.

import { createReadStream } from "node:fs";
import { type admin, BallastError, Client, createAdmin, type ObjectInfo } from "ballast-store";

const client = new Client({ endpoints: ["a:7400"], credentials: "directory" });
const signing = new Client({ accessKeyId: "id", secretAccessKey: "secret", ca: Buffer.from("PEM") });
(await signing.createBucket("notes")).created satisfies boolean;
const { generation } = await client.put("key", () => createReadStream("file"), { ifGenerationMatch: 0 });
(await client.get("key", { offset: 1, ifGenerationMatch: generation })).data satisfies Buffer;
for await (const entry of client.list({ delimiter: "/" })) if (!entry.isPrefix) entry satisfies ObjectInfo;
(await client.admin.getPool({ pool: "caches" })) satisfies admin.Pool;
for await (const report of createAdmin().watchMaintenance({ task: "TASK_DRAIN" })) report.done satisfies boolean;
(await client.ring("caches")).route("key") satisfies string | undefined;
await client.delete("key").catch((error: unknown) => error instanceof BallastError && error.reason);

// @ts-expect-error an unknown field
await client.admin.getPool({ name: "caches" });
// @ts-expect-error an unknown enum value
client.admin.watchMaintenance({ task: "DRAIN" });
// @ts-expect-error not a body
await client.put("key", 1);
