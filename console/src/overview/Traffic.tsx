// SPDX-License-Identifier: Apache-2.0

import { Group, SegmentedControl, SimpleGrid, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { memo, useDeferredValue, useState } from "react";
import { apiJson } from "../api";
import { ErrorAlert, formatBytes } from "../ui";
import { zoneName } from "../ui/format";
import { type Chart, ChartPanel, roundUpBytes, roundUpDecimal } from "./ChartPanel";

interface Sample {
  unix_ms: number;
  requests: number;
  errors: number;
  received_bytes: number;
  sent_bytes: number;
  p50_ms: number | null;
  p99_ms: number | null;
}

const digits = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });
const clock = new Intl.DateTimeFormat(undefined, { timeStyle: "medium", hourCycle: "h23" });

const charts: Chart<keyof Sample>[] = [
  {
    title: "Throughput",
    format: (rate) => `${formatBytes(rate)}/s`,
    roundUp: roundUpBytes,
    series: [
      { name: "sent_bytes", label: "Out", color: "sea.5" },
      { name: "received_bytes", label: "In", color: "indigo.4" },
    ],
  },
  {
    title: "Requests",
    format: (rate) => `${digits.format(rate)}/s`,
    roundUp: roundUpDecimal,
    series: [
      { name: "requests", label: "All", color: "sea.5" },
      { name: "errors", label: "Errors", color: "red.6" },
    ],
  },
  {
    title: "Latency",
    format: (ms) => `${digits.format(ms)} ms`,
    roundUp: roundUpDecimal,
    series: [
      { name: "p50_ms", label: "Median", color: "sea.5" },
      { name: "p99_ms", label: "p99", color: "indigo.4" },
    ],
  },
];

async function fetchRates(): Promise<Sample[]> {
  const { interval_s, samples } = await apiJson<{ interval_s: number; samples: Sample[] }>("api/traffic");
  return samples.map((sample) => ({
    ...sample,
    requests: sample.requests / interval_s,
    errors: sample.errors / interval_s,
    received_bytes: sample.received_bytes / interval_s,
    sent_bytes: sample.sent_bytes / interval_s,
  }));
}

/** The S3 requests of the endpoint that serves this console. */
export const Traffic = memo(function Traffic() {
  const { data, error } = useQuery({ queryKey: ["traffic"], queryFn: fetchRates, refetchInterval: 5000 });
  // Charts are slow to draw, and must not delay the rest of the page.
  const all = useDeferredValue(data);
  const [minutes, setMinutes] = useState("3");
  const samples = all?.filter(({ unix_ms }) => (all.at(-1)?.unix_ms ?? 0) - unix_ms < Number(minutes) * 60_000);
  const periods = ["3", "15"].map((value) => ({ value, label: `${value} min` }));
  return (
    <div>
      <Group justify="space-between" mb="xs">
        <Text size="sm" c="dimmed">
          S3 requests to this endpoint · times in {zoneName()}
        </Text>
        <SegmentedControl size="xs" aria-label="Period" data={periods} value={minutes} onChange={setMinutes} />
      </Group>
      <SimpleGrid cols={{ base: 1, md: 3 }}>
        {charts.map((chart) => (
          <ChartPanel key={chart.title} chart={chart} samples={samples} clock={clock} subject="this endpoint" />
        ))}
      </SimpleGrid>
      <ErrorAlert error={error} title="The charts are out of date" />
    </div>
  );
});
