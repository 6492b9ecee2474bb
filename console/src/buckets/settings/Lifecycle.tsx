// SPDX-License-Identifier: Apache-2.0

import { Button, Stack, Text } from "@mantine/core";
import { modals } from "@mantine/modals";
import { IconPlus } from "@tabler/icons-react";
import { useQuery } from "@tanstack/react-query";
import { Loaded } from "../../access/forms/Loaded";
import { useSession } from "../../api";
import { fieldsOf, getLifecycle, replaceRule } from "../../s3/lifecycle";
import { ErrorAlert, Panel } from "../../ui";
import { BUCKETS, useChange } from "../queries";
import { RuleCard } from "./RuleCard";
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
    return (
      <RuleCard
        key={index}
        name={fields.id || `Rule ${index + 1}`}
        filter={filterText(fields)}
        effect={actionsText(fields)}
        disabled={!fields.enabled}
        onEdit={() => edit(rule)}
        onRemove={() => remove.mutate(rule)}
      />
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
