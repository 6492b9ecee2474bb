// SPDX-License-Identifier: Apache-2.0

import { Button, Group, TextInput } from "@mantine/core";
import { IconCheck, IconCopy } from "@tabler/icons-react";
import { useRef, useState } from "react";

/** A value to copy. Over plain HTTP there is no navigator.clipboard, so it copies a selection. */
export function CopyField({ label, value }: { label: string; value: string }) {
  const input = useRef<HTMLInputElement>(null);
  const [copied, setCopied] = useState<string>();
  const copy = () => {
    input.current?.select();
    if (document.execCommand("copy")) setCopied(value);
  };
  return (
    <Group gap="xs" align="flex-end" wrap="nowrap">
      <TextInput
        ref={input}
        label={label}
        value={value}
        readOnly
        flex={1}
        styles={{ input: { fontFamily: "var(--mantine-font-family-monospace)" } }}
        onFocus={(event) => event.target.select()}
      />
      <Button
        variant="default"
        aria-label={`Copy ${label.toLowerCase()}`}
        leftSection={copied === value ? <IconCheck size={16} /> : <IconCopy size={16} />}
        onClick={copy}
      >
        Copy
      </Button>
    </Group>
  );
}
