// SPDX-License-Identifier: Apache-2.0

import { Box, ColorSwatch, Group, SegmentedControl, SimpleGrid, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { lazy, memo, Suspense, useDeferredValue, useState } from "react";
import { apiJson } from "../api";
import { ErrorAlert, formatBytes, Panel } from "../ui";
import { zoneName } from "../ui/format";

// The chart library is in the same bundle, but is initialized only after the page has appeared.
const AreaChart = lazy(() => import("./AreaChart"));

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
  /** The next round number, for the top of the axis. */
  roundUp: (value: number) => number;
  series: { name: keyof Sample; label: string; color: string }[];
}

const digits = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });
const clock = new Intl.DateTimeFormat(undefined, { timeStyle: "medium", hourCycle: "h23" });
const chartHeight = 132;

function roundUpDecimal(value: number): number {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * ([1, 2, 4, 6].find((factor) => factor * power >= value) ?? 10);
}

const charts: Chart[] = [
  {
    title: "Throughput",
    format: (rate) => `${formatBytes(rate)}/s`,
    roundUp: (rate) => 2 ** Math.ceil(Math.log2(Math.max(rate, 1024))),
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

function ChartPanel({ chart: { title, format, roundUp, series }, samples }: { chart: Chart; samples?: Sample[] }) {
  const top = roundUp(Math.max(1, ...(samples ?? []).flatMap((sample) => series.map(({ name }) => sample[name] ?? 0))));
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
        <Suspense>
          {samples && (
            <AreaChart
              h={chartHeight}
              data={samples.map((sample) => ({ ...sample, time: clock.format(sample.unix_ms) }))}
              dataKey="time"
              series={series}
              valueFormatter={(value) => format(value).replace(" ", "\u00a0")}
              curveType="monotone"
              withDots={false}
              connectNulls={false}
              strokeWidth={1.75}
              fillOpacity={0.35}
              strokeDasharray="2 4"
              tickLine="none"
              xAxisProps={{ minTickGap: 48, height: 22 }}
              yAxisProps={{ domain: [0, top], ticks: [0, top / 2, top], interval: 0, width: "auto" }}
              areaChartProps={{ margin: { top: 8, left: 10 }, title: `${title} of this endpoint over time` }}
            />
          )}
        </Suspense>
      </Box>
    </Panel>
  );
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
          <ChartPanel key={chart.title} chart={chart} samples={samples} />
        ))}
      </SimpleGrid>
      <ErrorAlert error={error} title="The charts are out of date" />
    </div>
  );
});
