// SPDX-License-Identifier: Apache-2.0

import { Button, Group, NativeSelect, Paper, Text, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { IconActivity, IconPlayerPause, IconPlayerPlay, IconSearch } from "@tabler/icons-react";
import { type ReactNode, useState } from "react";
import { Empty } from "../buckets/Empty";
import { ErrorAlert, formatCount, WarningAlerts } from "../ui";
import { type FeedLine, LINES_KEPT } from "./feed";
import type { LiveFeed } from "./useFeed";

const PAGE_ROWS = 100;

interface Props<Line> {
  feed: LiveFeed<Line>;
  noun: string;
  /** Shown while there are no lines. */
  hint: string;
  matches?: (line: Line) => boolean;
  /** What a search looks at. */
  textOf: (line: Line) => string;
  row: (line: Line) => ReactNode;
}

/** A pause holds what is shown, while the feed goes on collecting. */
export function FeedView<Line extends FeedLine>({ feed, noun, hint, matches = () => true, textOf, row }: Props<Line>) {
  const [held, setHeld] = useState<typeof feed.lines>();
  const [search, setSearch] = useInputState("");
  const [node, setNode] = useInputState("");
  const [shown, setShown] = useState(PAGE_ROWS);
  if (held && feed.connection === "Connecting") setHeld(undefined);
  const all = held ?? feed.lines;
  const lines = all.filter(
    ({ line }) =>
      (!node || line.node === node) &&
      matches(line) &&
      (!search || textOf(line).toLowerCase().includes(search.toLowerCase())),
  );
  const nodes = Object.keys(feed.nodes).sort();
  const warnings = nodes.flatMap((name) =>
    feed.nodes[name] ? `Machine ${name} is not shown: ${feed.nodes[name]}.` : [],
  );
  if (feed.lost > 0) warnings.push(`${formatCount(feed.lost, noun)} came too fast to be shown. Narrow the filters.`);
  const state = held ? "Paused" : feed.connection;
  return (
    <>
      <ErrorAlert error={feed.error} />
      <WarningAlerts warnings={warnings} />
      <Paper withBorder>
        <Group gap="xs" px="md" py="xs">
          <span role="status" className="feed-state" data-state={state}>
            {state}
          </span>
          <TextInput
            type="search"
            size="xs"
            flex="1 1 90px"
            maw={240}
            aria-label="Search"
            placeholder="Search"
            leftSection={<IconSearch size={14} />}
            value={search}
            onChange={setSearch}
          />
          {nodes.length > 0 && (
            <NativeSelect
              size="xs"
              aria-label="Machine"
              data={[{ value: "", label: "All machines" }, ...nodes]}
              value={node}
              onChange={setNode}
            />
          )}
          <Button
            size="xs"
            variant="default"
            leftSection={held ? <IconPlayerPlay size={14} /> : <IconPlayerPause size={14} />}
            onClick={() => setHeld(held ? undefined : feed.lines)}
          >
            {held ? "Resume" : "Pause"}
          </Button>
        </Group>
        <ul className="feed" aria-label={`${noun}s`}>
          {lines.slice(0, shown).map(({ id, line }) => (
            <li key={id}>{row(line)}</li>
          ))}
        </ul>
        {lines.length === 0 ? (
          <Empty icon={<IconActivity />} title={all.length > 0 ? `No ${noun} matches` : `No ${noun}s yet`}>
            {hint}
          </Empty>
        ) : (
          <Group justify="space-between" gap="xs" px="md" py="xs">
            <Text size="xs" c="dimmed">
              {formatCount(lines.length, noun)}, newest first. The last {formatCount(LINES_KEPT)} are kept.
            </Text>
            {lines.length > shown && (
              <Button size="compact-xs" variant="default" onClick={() => setShown(shown + PAGE_ROWS)}>
                Show older
              </Button>
            )}
          </Group>
        )}
      </Paper>
    </>
  );
}
