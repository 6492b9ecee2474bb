// SPDX-License-Identifier: Apache-2.0

import { ActionIcon, Badge, Box, Group, Paper, Text } from "@mantine/core";
import { IconPencil, IconTrash } from "@tabler/icons-react";
import { useSession } from "../../api";
import { confirm } from "../../ui";

export interface RuleSummary {
  name: string;
  /** The objects that the rule applies to. */
  filter?: string;
  effect: string;
  disabled?: boolean;
  /** Why the rule has no effect. */
  fault?: string;
}

interface Props extends RuleSummary {
  onEdit: () => void;
  /** Called after a confirmation. */
  onRemove: () => void;
}

export function RuleCard({ name, filter, effect, disabled, fault, onEdit, onRemove }: Props) {
  const { read_only } = useSession();
  const askToRemove = async () => {
    if (await confirm({ title: "Remove this rule?", message: name, action: "Remove" })) onRemove();
  };
  return (
    <Paper bg="var(--page)" p="sm">
      <Group wrap="nowrap" align="flex-start" gap={4}>
        <Box flex={1} miw={0} style={{ overflowWrap: "anywhere" }}>
          <Group gap="2px 8px" mb={2}>
            <Text size="sm" fw={600}>
              {name}
            </Text>
            <Text size="sm" c="dimmed">
              {filter}
            </Text>
            {disabled && <Badge color="gray">Disabled</Badge>}
            {fault && <Badge color="red">{fault}</Badge>}
          </Group>
          <Text size="sm">{effect}</Text>
        </Box>
        {!read_only && (
          <>
            <ActionIcon variant="subtle" color="gray" aria-label={`Edit ${name}`} onClick={onEdit}>
              <IconPencil size={16} />
            </ActionIcon>
            <ActionIcon variant="subtle" color="red" aria-label={`Remove ${name}`} onClick={askToRemove}>
              <IconTrash size={16} />
            </ActionIcon>
          </>
        )}
      </Group>
    </Paper>
  );
}
