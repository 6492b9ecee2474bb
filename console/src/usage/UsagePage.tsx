// SPDX-License-Identifier: Apache-2.0

import {
  Alert,
  Anchor,
  Button,
  Group,
  Progress,
  SegmentedControl,
  SimpleGrid,
  Stack,
  Table,
  Text,
} from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Loaded } from "../access/forms/Loaded";
import { Paged } from "../access/forms/Paged";
import { callAdmin } from "../api";
import type { UsageReport, UsageRow } from "../api/admin_types";
import { type Chart, ChartPanel, roundUpBytes, roundUpDecimal } from "../overview/ChartPanel";
import { formatBytes, formatCount, PageHeader, Panel } from "../ui";

const groupings = { bucket: "Buckets", user: "Users", key: "Keys", tag: "Tags" };
type Grouping = keyof typeof groupings;
const periods = { "1": "24 hours", "7": "7 days", "30": "30 days", "400": "400 days" };
const ranked = 5;
const hours = new Intl.DateTimeFormat(undefined, {
  weekday: "short",
  hour: "2-digit",
  minute: "2-digit",
  hourCycle: "h23",
  timeZone: "UTC",
});
const days = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeZone: "UTC" });

const charts: Chart<"stored" | "sent" | "received" | "requests" | "errors">[] = [
  {
    title: "Stored",
    format: formatBytes,
    roundUp: roundUpBytes,
    series: [{ name: "stored", label: "Now", color: "sea.5" }],
  },
  {
    title: "Traffic",
    format: formatBytes,
    roundUp: roundUpBytes,
    summed: true,
    series: [
      { name: "sent", label: "Out", color: "sea.5" },
      { name: "received", label: "In", color: "indigo.4" },
    ],
  },
  {
    title: "Requests",
    format: formatCount,
    roundUp: roundUpDecimal,
    summed: true,
    series: [
      { name: "requests", label: "All", color: "sea.5" },
      { name: "errors", label: "Errors", color: "red.6" },
    ],
  },
];

function numbersOf({ traffic }: Pick<UsageRow, "traffic">) {
  return {
    requests: traffic?.requests ?? 0,
    errors: (traffic?.client_errors ?? 0) + (traffic?.server_errors ?? 0),
    received: traffic?.received_bytes ?? 0,
    sent: traffic?.sent_bytes ?? 0,
  };
}

const trafficOf = (row: UsageRow) => numbersOf(row).received + numbersOf(row).sent;
const formatGrowth = (bytes: number) => (bytes < 0 ? "−" : "+") + formatBytes(Math.abs(bytes));
const choices = (labels: Record<string, string>) => Object.entries(labels).map(([value, label]) => ({ value, label }));

function labelOf(name: string, by: Grouping): string {
  if (name === "*") return "(others)";
  return name || (by === "user" ? "(anonymous)" : `(no ${by})`);
}

function useUsage(by: Grouping, period: string, name?: string) {
  return useQuery({
    queryKey: ["usage", by, period, name],
    queryFn: () => callAdmin("ReportUsage", { by, name, since_unix_ms: Date.now() - Number(period) * 86_400_000 }),
    refetchInterval: 60_000,
  });
}

function Charts({ report, by, subject }: { report: UsageReport; by: Grouping; subject: string }) {
  const samples = report.intervals.map((interval) => ({
    ...numbersOf(interval),
    unix_ms: interval.begin_unix_ms,
    stored: interval.stored_bytes ?? null,
  }));
  const shown = by === "key" ? charts.slice(1) : charts;
  const clock = report.interval === "hour" ? hours : days;
  return (
    <SimpleGrid cols={{ base: 1, md: shown.length }}>
      {shown.map((chart) => (
        <ChartPanel key={chart.title} chart={chart} samples={samples} clock={clock} subject={subject} />
      ))}
    </SimpleGrid>
  );
}

interface RankingProps {
  title: string;
  rows: UsageRow[];
  by: Grouping;
  measure: (row: UsageRow) => number;
  format: (value: number) => string;
}

function Ranking({ title, rows, by, measure, format }: RankingProps) {
  const top = rows
    .filter((row) => measure(row) > 0)
    .sort((a, b) => measure(b) - measure(a))
    .slice(0, ranked);
  const most = Math.max(...top.map(measure));
  return (
    <Panel title={title}>
      {top.length === 0 && (
        <Text size="sm" c="dimmed">
          None in this period.
        </Text>
      )}
      <Stack component="ul" gap="sm" m={0} p={0} style={{ listStyle: "none" }}>
        {top.map((row) => (
          <li key={row.name}>
            <Group justify="space-between" wrap="nowrap" mb={4}>
              <Text size="sm" truncate>
                {labelOf(row.name, by)}
              </Text>
              <Text size="sm" flex="none">
                {format(measure(row))}
              </Text>
            </Group>
            <Progress aria-hidden size="sm" value={(100 * measure(row)) / most} />
          </li>
        ))}
      </Stack>
    </Panel>
  );
}

function Rows({ rows, by, onSelect }: { rows: UsageRow[]; by: Grouping; onSelect: (name: string) => void }) {
  const columns: [string, (row: UsageRow) => string][] = [
    ["Requests", (row) => formatCount(numbersOf(row).requests)],
    ["Errors", (row) => formatCount(numbersOf(row).errors)],
    ["In", (row) => formatBytes(numbersOf(row).received)],
    ["Out", (row) => formatBytes(numbersOf(row).sent)],
  ];
  if (by === "bucket" || by === "key") columns.unshift(["Owner", (row) => row.user]);
  if (by !== "key") {
    columns.push(
      ["Stored", (row) => formatBytes(row.stored_bytes)],
      ["Growth", (row) => formatGrowth(row.growth_bytes)],
      ["Classes", (row) => row.classes.map((one) => `${one.storage_class} ${formatBytes(one.size_bytes)}`).join(", ")],
    );
  }
  const sorted = [...rows].sort((a, b) => b.stored_bytes - a.stored_bytes || trafficOf(b) - trafficOf(a));
  return (
    <Paged items={sorted} plural={`${by}s`} textsOf={(row) => [row.name, row.user]}>
      {(shown) => (
        <Table.ScrollContainer minWidth={720} type="native">
          <Table aria-label="Usage">
            <Table.Thead>
              <Table.Tr>
                <Table.Th>Name</Table.Th>
                {columns.map(([title]) => (
                  <Table.Th key={title}>{title}</Table.Th>
                ))}
              </Table.Tr>
            </Table.Thead>
            <Table.Tbody>
              {shown.map((row) => (
                <Table.Tr key={row.name}>
                  <Table.Td>
                    <Anchor component="button" size="sm" ta="left" className="wrap" onClick={() => onSelect(row.name)}>
                      {labelOf(row.name, by)}
                    </Anchor>
                  </Table.Td>
                  {columns.map(([title, text]) => (
                    <Table.Td key={title}>{text(row)}</Table.Td>
                  ))}
                </Table.Tr>
              ))}
            </Table.Tbody>
          </Table>
        </Table.ScrollContainer>
      )}
    </Paged>
  );
}

export function UsagePage() {
  const [by, setBy] = useState<Grouping>("bucket");
  const [period, setPeriod] = useState("7");
  const [selected, setSelected] = useState<string>();
  const all = useUsage(by, period);
  const drawn = useUsage(by, period, selected);
  const subject = selected === undefined ? `all ${by}s` : labelOf(selected, by);
  const group = (value: string) => {
    setBy(value as Grouping);
    setSelected(undefined);
  };
  const select = (name: string) => {
    setSelected(name);
    window.scrollTo(0, 0);
  };
  return (
    <>
      <PageHeader title="Usage" description={all.data?.own_only ? "Your buckets and keys" : "Sums over all machines"}>
        <SegmentedControl size="xs" aria-label="Rows" data={choices(groupings)} value={by} onChange={group} />
        <SegmentedControl size="xs" aria-label="Period" data={choices(periods)} value={period} onChange={setPeriod} />
      </PageHeader>
      <Loaded query={all}>
        {({ rows, interval, unreadable_records }) => (
          <Stack>
            {unreadable_records > 0 && (
              <Alert color="yellow">The figures lack {formatCount(unreadable_records, "unreadable record")}.</Alert>
            )}
            <Group gap="xs">
              <Text size="sm" c="dimmed" className="wrap">
                Usage of {subject} by {interval} · times in UTC
              </Text>
              {selected !== undefined && (
                <Button size="compact-xs" variant="default" onClick={() => setSelected(undefined)}>
                  Show all
                </Button>
              )}
            </Group>
            <Loaded query={drawn}>{(report) => <Charts report={report} by={by} subject={subject} />}</Loaded>
            <SimpleGrid cols={{ base: 1, md: by === "key" ? 1 : 3 }}>
              {by !== "key" && (
                <>
                  <Ranking
                    title="Largest"
                    rows={rows}
                    by={by}
                    measure={(row) => row.stored_bytes}
                    format={formatBytes}
                  />
                  <Ranking
                    title="Fastest-growing"
                    rows={rows}
                    by={by}
                    measure={(row) => row.growth_bytes}
                    format={formatGrowth}
                  />
                </>
              )}
              <Ranking title="Most traffic" rows={rows} by={by} measure={trafficOf} format={formatBytes} />
            </SimpleGrid>
            <Panel title={groupings[by]}>
              <Rows key={by} rows={rows} by={by} onSelect={select} />
            </Panel>
          </Stack>
        )}
      </Loaded>
    </>
  );
}
