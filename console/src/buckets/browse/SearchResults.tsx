// SPDX-License-Identifier: Apache-2.0

import { Box, Button, Group, Loader, Text } from "@mantine/core";
import { IconSearch } from "@tabler/icons-react";
import { ErrorAlert, formatCount } from "../../ui";
import { Empty } from "../Empty";
import { useUsage } from "../queries";
import { Rows } from "./Rows";
import { useSearch } from "./useSearch";

export function SearchResults({ bucket, directory, text }: { bucket: string; directory: string; text: string }) {
  const { rows, scanned, done, running, error, stop, resume } = useSearch(bucket, directory, text);
  const inBucket = useUsage(bucket).data?.[0]?.objects ?? 0;
  const total = !directory && !done && inBucket > scanned ? ` of ${formatCount(inBucket)}` : "";
  const state = running ? "Searching" : done ? "Finished" : "Paused";
  return (
    <>
      <Group gap="xs" mb="sm" mih={30}>
        <Text size="sm" fw={600} role="status">
          {state}: {formatCount(rows.length, "result")}
        </Text>
        {!done && (
          <Button size="xs" variant="default" onClick={running ? stop : resume}>
            {running ? "Stop" : "Continue"}
          </Button>
        )}
        {running && <Loader size="xs" aria-hidden />}
        <Text size="sm" c="dimmed">
          Objects searched: {formatCount(scanned) + total}
        </Text>
      </Group>
      <Rows bucket={bucket} place={{ prefix: directory, search: text }} rows={rows}>
        <Box px="md">
          <ErrorAlert error={error} />
        </Box>
        {done && rows.length === 0 && (
          <Empty icon={<IconSearch />} title="No name contains this text">
            The search covers this directory and all below it.
          </Empty>
        )}
      </Rows>
    </>
  );
}
