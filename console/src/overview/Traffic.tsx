// SPDX-License-Identifier: Apache-2.0

import { AreaChart } from "@mantine/charts";
import { Box, ColorSwatch, Group, SimpleGrid, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { memo, useDeferredValue } from "react";
import { apiJson } from "../api";
import { ErrorAlert, formatBytes, Panel } from "../ui";

interface Sample {
  unix_ms: number;
  requests: number;
  errors: number;
  received_bytes: number;
  sent_bytes: number;
  p50_ms: number | null;
  p99_ms: number | null;
}

interface Chart {
  title: string;
  format: (value: number) => string;
  series: { name: keyof Sample; label: string; color: string }[];
}

const digits = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });
const clock = new Intl.DateTimeFormat(undefined, { timeStyle: "medium", hourCycle: "h23" });
const chartHeight = 132;

const charts: Chart[] = [
  {
    title: "Throughput",
    format: (rate) => `${formatBytes(rate)}/s`,
    series: [
      { name: "sent_bytes", label: "Out", color: "sea.5" },
      { name: "received_bytes", label: "In", color: "indigo.4" },
    ],
  },
  {
    title: "Requests",
    format: (rate) => `${digits.format(rate)}/s`,
    series: [
      { name: "requests", label: "All", color: "sea.5" },
      { name: "errors", label: "Errors", color: "red.6" },
    ],
  },
  {
    title: "Latency",
    format: (ms) => `${digits.format(ms)} ms`,
    series: [
      { name: "p50_ms", label: "Median", color: "sea.5" },
      { name: "p99_ms", label: "p99", color: "indigo.4" },
    ],
  },
];

async function fetchRates(): Promise<Sample[]> {
  const { interval_s, samples } = await apiJson<{ interval_s: number; samples: Sample[] }>("/api/traffic");
  return samples.map((sample) => ({
    ...sample,
    requests: sample.requests / interval_s,
    errors: sample.errors / interval_s,
    received_bytes: sample.received_bytes / interval_s,
    sent_bytes: sample.sent_bytes / interval_s,
  }));
}

function ChartPanel({ chart: { title, format, series }, samples }: { chart: Chart; samples?: Sample[] }) {
  return (
    <Panel title={title}>
      <Group gap="md" mb="sm" mt={-4}>
        {series.map(({ name, label, color }) => {
          const latest = samples?.at(-1)?.[name] ?? null;
          return (
            <Group key={name} gap={6}>
              <ColorSwatch size={8} withShadow={false} color={`var(--mantine-color-${color.replace(".", "-")})`} />
              <Text size="xs" c="dimmed">
                {label}
              </Text>
              <Text size="sm" fw={600}>
                {latest === null ? "–" : format(latest)}
              </Text>
            </Group>
          );
        })}
      </Group>
      <Box h={chartHeight}>
        {samples && (
          <AreaChart
            h={chartHeight}
            data={samples.map((sample) => ({ ...sample, time: clock.format(sample.unix_ms) }))}
            dataKey="time"
            series={series}
            valueFormatter={format}
            curveType="monotone"
            withDots={false}
            connectNulls={false}
            strokeWidth={1.5}
            strokeDasharray="2 4"
            tickLine="none"
            xAxisProps={{ minTickGap: 48, height: 22 }}
            yAxisProps={{ tickCount: 3, width: 76 }}
            areaChartProps={{ title: `${title} of this endpoint over time` }}
          />
        )}
      </Box>
    </Panel>
  );
}

/** The S3 requests of the endpoint that serves this console. */
export const Traffic = memo(function Traffic() {
  const { data, error } = useQuery({ queryKey: ["traffic"], queryFn: fetchRates, refetchInterval: 5000 });
  // Charts are slow to draw, and must not delay the rest of the page.
  const samples = useDeferredValue(data);
  return (
    <div>
      <SimpleGrid cols={{ base: 1, md: 3 }}>
        {charts.map((chart) => (
          <ChartPanel key={chart.title} chart={chart} samples={samples} />
        ))}
      </SimpleGrid>
      <Text size="xs" c="dimmed" mt={6}>
        S3 requests to this endpoint, for up to 15 minutes.
      </Text>
      <ErrorAlert error={error} title="The charts are out of date" />
    </div>
  );
});
