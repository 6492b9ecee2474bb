// SPDX-License-Identifier: Apache-2.0

import { Button, Menu, Text, Textarea, type TextareaProps } from "@mantine/core";
import { IconChevronDown } from "@tabler/icons-react";
import { notifyError } from "../../ui";
import { type Examples, withStatements } from "../policyExamples";

/** Indents a policy that is on one line, and keeps any other layout. */
export function readable(text: string): string {
  try {
    return text.trim().includes("\n") ? text : JSON.stringify(JSON.parse(text), null, 2);
  } catch {
    return text;
  }
}

interface Props extends Omit<TextareaProps, "onChange"> {
  value: string;
  onChange: (text: string) => void;
}

export function PolicyField({ value, onChange, minRows = 5, ...props }: Props) {
  return (
    <>
      <Textarea
        rows={Math.min(24, Math.max(minRows, value.split("\n").length + 1))}
        resize="vertical"
        spellCheck={false}
        autoCapitalize="none"
        styles={{ input: { fontFamily: "var(--mantine-font-family-monospace)", fontSize: 12.5 } }}
        value={value}
        onChange={(event) => onChange(event.target.value)}
        {...props}
      />
      {/"AWS":\s*"USER"|:::BUCKET["/]/.test(value) && (
        <Text size="sm" c="orange">
          Replace the example's placeholder, USER or BUCKET, with a real name.
        </Text>
      )}
    </>
  );
}

/** Adds an example to the policy `value`. */
export function ExamplesMenu({
  examples,
  value,
  onChange,
}: Pick<Props, "value" | "onChange"> & { examples: Examples }) {
  const add = (statements: object[]) => {
    try {
      onChange(withStatements(value, statements));
    } catch (error) {
      notifyError(error, "Correct the policy first");
    }
  };
  return (
    <Menu position="bottom-start">
      <Menu.Target>
        <Button size="xs" variant="default" w="fit-content" rightSection={<IconChevronDown size={14} />}>
          Examples
        </Button>
      </Menu.Target>
      <Menu.Dropdown>
        {Object.entries(examples).map(([name, example]) => (
          <Menu.Item key={name} onClick={() => add(example)}>
            {name}
          </Menu.Item>
        ))}
      </Menu.Dropdown>
    </Menu>
  );
}
