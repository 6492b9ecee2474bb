// SPDX-License-Identifier: Apache-2.0

import { ActionIcon, Badge, Box, Button, Group, Paper, Stack, Text } from "@mantine/core";
import { modals } from "@mantine/modals";
import { IconPencil, IconPlus, IconTrash } from "@tabler/icons-react";
import { useQuery } from "@tanstack/react-query";
import { Loaded } from "../../access/forms/Loaded";
import { useSession } from "../../api";
import { fieldsOf, getLifecycle, replaceRule } from "../../s3/lifecycle";
import { confirm, ErrorAlert, Panel } from "../../ui";
import { BUCKETS, useChange } from "../queries";
import { RuleForm } from "./RuleForm";
import { actionsText, filterText } from "./ruleText";

export function Lifecycle({ bucket }: { bucket: string }) {
  const { read_only } = useSession();
  const rules = useQuery({ queryKey: [BUCKETS, bucket, "lifecycle"], queryFn: () => getLifecycle(bucket) });
  const remove = useChange((rule: Element) => replaceRule(bucket, rule, undefined));
  const edit = (rule?: Element) =>
    modals.open({
      title: rule ? "Edit the lifecycle rule" : "Add a lifecycle rule",
      size: "lg",
      children: <RuleForm bucket={bucket} original={rule} />,
    });

  const card = (rule: Element, index: number) => {
    const fields = fieldsOf(rule);
    const name = fields.id || `Rule ${index + 1}`;
    const askToRemove = async () => {
      if (await confirm({ title: "Remove this rule?", message: name, action: "Remove" })) remove.mutate(rule);
    };
    return (
      <Paper key={index} bg="var(--page)" p="sm">
        <Group wrap="nowrap" align="flex-start" gap={4}>
          <Box flex={1} miw={0} style={{ overflowWrap: "anywhere" }}>
            <Group gap="2px 8px" mb={2}>
              <Text size="sm" fw={600}>
                {name}
              </Text>
              <Text size="sm" c="dimmed">
                {filterText(fields)}
              </Text>
              {!fields.enabled && <Badge color="gray">Disabled</Badge>}
            </Group>
            <Text size="sm">{actionsText(fields)}</Text>
          </Box>
          {!read_only && (
            <>
              <ActionIcon variant="subtle" color="gray" aria-label={`Edit ${name}`} onClick={() => edit(rule)}>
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
  };

  const add = (
    <Button size="xs" variant="default" leftSection={<IconPlus size={14} />} onClick={() => edit()}>
      Add rule
    </Button>
  );
  return (
    <Panel title="Lifecycle rules" aside={!read_only && rules.data && add}>
      <ErrorAlert error={remove.error} />
      <Loaded query={rules}>
        {(all) =>
          all.length > 0 ? (
            <Stack gap="xs">{all.map(card)}</Stack>
          ) : (
            <Text size="sm" c="dimmed">
              No rules. A rule deletes old objects, versions or incomplete uploads automatically.
            </Text>
          )
        }
      </Loaded>
    </Panel>
  );
}
