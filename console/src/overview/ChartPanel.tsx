// SPDX-License-Identifier: Apache-2.0

import { Box, ColorSwatch, Group, Text } from "@mantine/core";
import { lazy, Suspense } from "react";
import { Panel } from "../ui";

// The chart library is in the same bundle, but is initialized only after the page has appeared.
const AreaChart = lazy(() => import("./AreaChart"));

export interface Chart<Name extends string> {
  title: string;
  format: (value: number) => string;
  /** The next round number, for the top of the axis. */
  roundUp: (value: number) => number;
  series: { name: Name; label: string; color: string }[];
  /** The legend has the sum of the values instead of the latest. */
  summed?: boolean;
}

const chartHeight = 132;

export function roundUpDecimal(value: number): number {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * ([1, 2, 4, 6].find((factor) => factor * power >= value) ?? 10);
}

export function roundUpBytes(bytes: number): number {
  return 2 ** Math.ceil(Math.log2(Math.max(bytes, 1024)));
}

interface Props<Name extends string> {
  chart: Chart<Name>;
  samples?: (Record<Name, number | null> & { unix_ms: number })[];
  clock: Intl.DateTimeFormat;
  subject: string;
}

export function ChartPanel<Name extends string>({ chart, samples, clock, subject }: Props<Name>) {
  const { title, format, roundUp, series, summed } = chart;
  const top = roundUp(Math.max(1, ...(samples ?? []).flatMap((sample) => series.map(({ name }) => sample[name] ?? 0))));
  return (
    <Panel title={title}>
      <Group gap="md" mb="sm" mt={-4}>
        {series.map(({ name, label, color }) => {
          const values = samples?.map((sample): number | null => sample[name]);
          const shown =
            (summed ? values?.reduce<number>((sum, value) => sum + (value ?? 0), 0) : values?.at(-1)) ?? null;
          return (
            <Group key={name} gap={6}>
              <ColorSwatch size={8} withShadow={false} color={`var(--mantine-color-${color.replace(".", "-")})`} />
              <Text size="xs" c="dimmed">
                {label}
              </Text>
              <Text size="sm" fw={600}>
                {shown === null ? "–" : format(shown)}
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
              areaChartProps={{ margin: { top: 8, left: 10 }, title: `${title} of ${subject} over time` }}
            />
          )}
        </Suspense>
      </Box>
    </Panel>
  );
}
