// SPDX-License-Identifier: Apache-2.0

import "./groups.css";

import { Text } from "@mantine/core";
import { useState } from "react";
import type { ShardMapShard } from "../api/admin_types";
import { useLiveCall } from "../cluster/queries";
import { ErrorAlert, formatCount, Panel } from "../ui";
import { moveFocusInGrid } from "../ui/arrowKeys";
import { groupColor } from "./colors";

function describeShard({ shard, group_id, from_group }: ShardMapShard): string {
  return `Shard ${shard}: group ${group_id}${from_group ? `, migrating from group ${from_group}` : ""}`;
}

function ShardContents({ shard }: { shard: ShardMapShard }) {
  const { data, error } = useLiveCall("ExplainShard", { shard: shard.shard });
  const contents = data?.serving_group
    ? `${formatCount(data.object_count, "object")}, ${formatCount(data.chunk_count, "chunk")}`
    : "no group serves it";
  return `${describeShard(shard)}; ${error?.message ?? (data ? contents : "…")}`;
}

/** A cell for each shard, in the color of its group. A shard that migrates has the colors of both groups. */
export function ShardMap() {
  const { data, error } = useLiveCall("GetShardMap");
  const [number, setNumber] = useState<number>();
  const selected = data?.shards.find((shard) => shard.shard === number);
  return (
    <Panel title="Shards">
      <ErrorAlert error={error} />
      <div className="shards" role="toolbar" aria-label="Shards" onKeyDown={moveFocusInGrid}>
        {data?.shards.map((shard) => (
          <button
            type="button"
            key={shard.shard}
            className="plain"
            title={describeShard(shard)}
            aria-pressed={shard === selected}
            tabIndex={shard.shard === (number ?? 0) ? 0 : -1}
            onClick={() => setNumber(shard.shard)}
            style={{
              background: `linear-gradient(135deg, ${groupColor(shard.from_group ?? shard.group_id)} 50%, ${groupColor(shard.group_id)} 0)`,
            }}
          />
        ))}
      </div>
      <Text size="sm" c={selected ? undefined : "dimmed"} mt="sm" role="status">
        {selected ? <ShardContents shard={selected} /> : "Select a shard to see what it holds."}
      </Text>
    </Panel>
  );
}
