// SPDX-License-Identifier: Apache-2.0

import { ActionIcon, Affix, Box, Button, CloseButton, Group, Paper, Progress, Stack, Text } from "@mantine/core";
import { useDisclosure, useElementSize } from "@mantine/hooks";
import { IconCheck, IconChevronDown, IconChevronUp } from "@tabler/icons-react";
import { useSyncExternalStore } from "react";
import { formatBytes, formatCount } from "../../ui";
import { Name, visibleName } from "../Name";
import type { Job, UploadQueue } from "./queue";
import { useUploads } from "./useUploads";

const ROWS_MAX = 30;

function sentBytes({ state, upload }: Job): number {
  return state === "done" ? upload.file.size : upload.sentBytes;
}

export function UploadPanel() {
  const queue = useUploads();
  const jobs = useSyncExternalStore(queue.subscribe, queue.getJobs);
  const [expanded, { toggle }] = useDisclosure(true);
  const { ref, height } = useElementSize();
  if (jobs.length === 0) return null;

  const having = (state: Job["state"]) => jobs.filter((job) => job.state === state);
  const [failed, done, active] = [having("failed"), having("done"), [...having("running"), ...having("waiting")]];
  const total = jobs.reduce((sum, job) => sum + job.upload.file.size, 0);
  const sent = jobs.reduce((sum, job) => sum + sentBytes(job), 0);
  const title =
    active.length > 0
      ? `Uploading ${formatCount(active.length, "file")}`
      : failed.length > 0
        ? `${formatCount(failed.length, "upload")} failed`
        : `Uploaded ${formatCount(done.length, "file")}`;
  return (
    <>
      {/* Lets the end of the page scroll out from under the panel. */}
      <Box h={height + 40} />
      <Affix position={{ bottom: 16, right: 16 }} zIndex={150}>
        <Paper
          ref={ref}
          component="section"
          aria-label="Uploads"
          withBorder
          shadow="lg"
          p="sm"
          w="min(400px, 100vw - 32px)"
        >
          <Group gap={6} wrap="nowrap">
            <Box flex={1}>
              <Text size="sm" fw={600} role="status">
                {title}
              </Text>
              <Text size="xs" c="dimmed">
                {formatBytes(sent)} of {formatBytes(total)}
              </Text>
            </Box>
            {failed.length > 0 && (
              <Button size="compact-xs" variant="light" onClick={() => queue.retry(failed)}>
                Retry
              </Button>
            )}
            <Button size="compact-xs" variant="default" onClick={() => queue.remove()}>
              {active.length > 0 ? "Cancel all" : "Close"}
            </Button>
            <ActionIcon variant="subtle" color="gray" aria-label="Show files" aria-expanded={expanded} onClick={toggle}>
              {expanded ? <IconChevronDown size={16} /> : <IconChevronUp size={16} />}
            </ActionIcon>
          </Group>
          {active.length > 0 && <Progress mt="xs" value={(100 * sent) / (total || 1)} aria-label="All uploads" />}
          {expanded && (
            <Stack gap={8} mt="sm" mah="30vh" style={{ overflowY: "auto" }}>
              {[...failed, ...active, ...done].slice(0, ROWS_MAX).map((job) => (
                <JobRow key={job.id} job={job} queue={queue} />
              ))}
              {jobs.length > ROWS_MAX && (
                <Text size="xs" c="dimmed">
                  and {formatCount(jobs.length - ROWS_MAX)} more
                </Text>
              )}
            </Stack>
          )}
        </Paper>
      </Affix>
    </>
  );
}

function JobRow({ job, queue }: { job: Job; queue: UploadQueue }) {
  const { object, file } = job.upload;
  const label = visibleName(object.key);
  return (
    <Group gap="xs" wrap="nowrap">
      <Box flex={1} miw={0} fz="xs">
        <Name>{object.key}</Name>
        {job.state === "running" && (
          <Progress size="xs" mt={2} value={(100 * sentBytes(job)) / (file.size || 1)} aria-label={label} />
        )}
        {job.state === "failed" && (
          <Text size="xs" c="var(--mantine-color-error)" style={{ overflowWrap: "anywhere" }}>
            {job.error}
          </Text>
        )}
      </Box>
      <Text size="xs" c="dimmed">
        {formatBytes(file.size)}
      </Text>
      {job.state === "done" ? (
        <IconCheck size={18} color="var(--mantine-color-teal-6)" role="img" aria-label="Uploaded" />
      ) : (
        <CloseButton size="xs" aria-label={`Cancel ${label}`} onClick={() => queue.remove([job])} />
      )}
    </Group>
  );
}
