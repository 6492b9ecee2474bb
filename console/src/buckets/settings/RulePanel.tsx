// SPDX-License-Identifier: Apache-2.0

import { Button, Stack, Text } from "@mantine/core";
import { modals } from "@mantine/modals";
import { IconPlus } from "@tabler/icons-react";
import type { ComponentType, ReactNode } from "react";
import { Loaded } from "../../access/forms/Loaded";
import { isStale, useSession } from "../../api";
import { editSetting, replaceRule, type Setting } from "../../s3/settings";
import { child, children, editChild } from "../../s3/xml";
import { ErrorAlert, Panel } from "../../ui";
import { useChange } from "../queries";
import { RuleCard, type RuleSummary } from "./RuleCard";
import { useSetting } from "./useSetting";

export interface RuleFormProps {
  bucket: string;
  /** Absent for a new rule. */
  original?: Element;
  /** Stores the rule and closes the dialog. */
  store: (rule: Element) => Promise<void>;
}

interface Props {
  bucket: string;
  title: string;
  setting: Setting;
  /** The element that holds the rules, if it is not the root. */
  within?: string;
  element: string;
  /** Such as "event rule". */
  noun: string;
  /** Shown if there are no rules. */
  empty: string;
  describe: (rule: Element, index: number) => RuleSummary;
  Form: ComponentType<RuleFormProps>;
  /** Shown after a removal has failed. */
  remedy?: ReactNode;
  /** Shown above the rules. */
  children?: ReactNode;
}

/** A setting that is a list of rules, each of which is edited in a dialog. */
export function RulePanel(props: Props) {
  const { bucket, title, setting, within, element, noun, empty, describe, Form, remedy } = props;
  const { read_only } = useSession();
  const stored = useSetting(bucket, setting);
  const edited = stored.data;
  const rules = children(within ? child(edited?.root, within) : edited?.root, element);
  // Dialogs keep this function, and so the state that the page showed when they opened.
  const replace = async (original?: Element, replacement?: Element) => {
    const edit = (parent: Element) => replaceRule(parent, original, replacement);
    if (edited) await editSetting(edited, within ? (root) => editChild(root, within, edit) : edit);
  };
  const remove = useChange((removal: () => Promise<void>) => removal());
  const open = (original?: Element) => {
    const store = async (rule: Element) => {
      await replace(original, rule);
      await stored.refetch();
      modals.closeAll();
    };
    modals.open({
      title: `${original ? "Edit the" : /^[aeiou]/.test(noun) ? "Add an" : "Add a"} ${noun}`,
      size: "lg",
      children: <Form bucket={bucket} original={original} store={store} />,
    });
  };
  const add = (
    <Button
      size="xs"
      variant="default"
      aria-label={`Add ${noun}`}
      leftSection={<IconPlus size={14} />}
      onClick={() => open()}
    >
      Add
    </Button>
  );
  return (
    <Panel title={title} aside={!read_only && stored.data && add}>
      {remove.isError && rules.length > 0 && (
        <>
          <ErrorAlert error={remove.error} />
          {!isStale(remove.error) && remedy}
        </>
      )}
      {props.children}
      <Loaded query={stored}>
        {() => (
          <Stack gap="xs">
            {rules.map((rule, index) => (
              <RuleCard
                key={index}
                {...describe(rule, index)}
                onEdit={() => open(rule)}
                onRemove={() => remove.mutate(() => replace(rule))}
              />
            ))}
            {rules.length === 0 && (
              <Text size="sm" c="dimmed">
                {empty}
              </Text>
            )}
          </Stack>
        )}
      </Loaded>
    </Panel>
  );
}
