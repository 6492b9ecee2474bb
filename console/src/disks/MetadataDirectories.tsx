// SPDX-License-Identifier: Apache-2.0

import { Badge, Group, Stack, Text } from "@mantine/core";
import { IconDatabase } from "@tabler/icons-react";
import type { NodeStorageStatusDisk } from "../api/admin_types";
import { conditions } from "../cluster/disks";

const copyStates: Record<NodeStorageStatusDisk["metadata"], { label: string; color: string }> = {
  METADATA_CURRENT: { label: "Current", color: "sea" },
  METADATA_SYNCING: { label: "Copying", color: "indigo" },
  METADATA_NONE: { label: "No copy", color: "gray" },
  METADATA_UNSPECIFIED: { label: "Unknown", color: "gray" },
};

export function stateOf(directory: NodeStorageStatusDisk): { label: string; color: string } {
  return directory.problem ? conditions.failed : copyStates[directory.metadata];
}

/** The directories of one machine that hold only metadata. */
export function MetadataDirectories({ directories }: { directories: NodeStorageStatusDisk[] }) {
  return (
    <Stack component="ul" aria-label="Metadata directories" gap={6} p={0} mt="md" mb={0}>
      {directories.map((directory) => (
        <Group component="li" key={directory.path} wrap="nowrap" gap="xs" align="flex-start">
          <IconDatabase size={16} />
          <div className="wrap" style={{ flex: 1 }}>
            <Text size="xs" fw={500}>
              {directory.path}
            </Text>
            <Text size="xs" c="dimmed">
              {directory.problem || "Metadata directory"}
            </Text>
          </div>
          <Badge color={stateOf(directory).color}>{stateOf(directory).label}</Badge>
        </Group>
      ))}
    </Stack>
  );
}
