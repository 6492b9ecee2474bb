// SPDX-License-Identifier: Apache-2.0

import { Box, Group, Stack, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { Loaded } from "../../access/forms/Loaded";
import { callAdmin } from "../../api";
import type { ChunkExplanation, ExplainResponse } from "../../api/admin_types";
import type { ObjectRef } from "../../s3/target";
import { formatBytes, formatCount } from "../../ui";
import { BUCKETS } from "../queries";
import { stateOfCopy } from "./copyState";
import { useDiskLabels } from "./useDiskLabels";

/** The disks that hold the copies or fragments of an object's current version. */
export function Placement({ object: { bucket, key } }: { object: ObjectRef }) {
  const explanation = useQuery({
    queryKey: [BUCKETS, bucket, "placement", key],
    queryFn: () => callAdmin("Explain", { key: `${bucket}/${key}` }),
    refetchInterval: 5000,
  });
  const labels = useDiskLabels();
  return (
    <Loaded query={explanation}>
      {(data) =>
        data && (
          <Stack>
            <Text size="sm">{summaryOf(data)}</Text>
            {data.chunks.map((chunk, index) => (
              <ChunkRow key={index} chunk={chunk} number={index + 1} labels={labels} />
            ))}
          </Stack>
        )
      }
    </Loaded>
  );
}

function summaryOf({ object, chunks }: ExplainResponse): string {
  if (!object || object.is_inline || object.chunk_count === 0) {
    return "This object is small, so it is stored with its metadata, on every master of its group.";
  }
  const coded = chunks.find((chunk) => chunk.fragments.length > 0);
  return [
    `This object is stored in ${formatCount(object.chunk_count, "chunk")}.`,
    coded && `Any ${coded.data_fragments} of a chunk's ${coded.fragments.length} fragments are enough to read it.`,
    chunks.length < object.chunk_count && `The first ${chunks.length} chunks are shown.`,
  ]
    .filter(Boolean)
    .join(" ");
}

function ChunkRow({ chunk, number, labels }: { chunk: ChunkExplanation; number: number; labels: Map<string, string> }) {
  const { fragments, data_fragments: data } = chunk;
  const layout =
    fragments.length > 0
      ? `erasure-coded as ${data}+${chunk.parity_fragments}`
      : `${formatCount(chunk.wanted_replicas, "replica")} wanted`;
  const needs = new Set([chunk, ...fragments].map(({ need }) => need).filter(Boolean));
  return (
    <section aria-label={`Chunk ${number}`}>
      <Group gap={8} mb={6}>
        <Text size="sm" fw={600}>
          Chunk {number}
        </Text>
        <Text size="xs" c="dimmed">
          {formatBytes(chunk.length_bytes)}, {layout}
        </Text>
        <Text size="xs" c="dimmed" ff="monospace" ml="auto" visibleFrom="xs">
          {chunk.handle}
        </Text>
      </Group>
      <div className="placement-tiles">
        {fragments.length === 0 && <Tiles kind="Copy" color="blue" holder={chunk} labels={labels} />}
        {fragments.map((fragment, index) =>
          index < data ? (
            <Tiles key={fragment.handle} kind={`Data ${index + 1}`} color="sea" holder={fragment} labels={labels} />
          ) : (
            <Tiles
              key={fragment.handle}
              kind={`Parity ${index - data + 1}`}
              color="grape"
              holder={fragment}
              labels={labels}
            />
          ),
        )}
      </div>
      {[...needs].map((need) => (
        <Text key={need} size="xs" mt={6}>
          {need}
        </Text>
      ))}
    </section>
  );
}

interface TilesProps {
  kind: string;
  color: string;
  /** A chunk, or a fragment, which is described as a chunk with one replica. */
  holder: ChunkExplanation;
  labels: Map<string, string>;
}

function Tiles({ kind, color, holder, labels }: TilesProps) {
  const replicas = holder.replicas.length > 0 ? holder.replicas : [{ server_id: "", name: "", standing: "missing" }];
  return replicas.map(({ server_id, name, standing }) => {
    const { healthy, text } = stateOfCopy(standing);
    const shade = healthy ? color : "red";
    return (
      <Box
        key={server_id}
        className="placement-tile"
        component={Link}
        to={`/disks/${server_id}`}
        title={`${name}: ${text}`}
        bg={`var(--mantine-color-${shade}-light)`}
        c={`var(--mantine-color-${shade}-light-color)`}
      >
        <Text size="xs" fw={600}>
          {kind}
        </Text>
        <Text size="xs" c="var(--mantine-color-text)">
          {labels.get(server_id) ?? name}
        </Text>
        {!healthy && <Text size="xs">{text}</Text>}
      </Box>
    );
  });
}
