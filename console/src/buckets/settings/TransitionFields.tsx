// SPDX-License-Identifier: Apache-2.0

import { Button, CloseButton, Group, NativeSelect, TextInput } from "@mantine/core";
import { IconPlus } from "@tabler/icons-react";
import { STORAGE_CLASSES, type Transition } from "../../s3/lifecycle";

interface Props {
  transitions: Transition[];
  onChange: (transitions: Transition[]) => void;
}

const fresh: Transition = { noncurrent: false, storageClass: "STANDARD_IA", days: "30", date: "", kept: "" };

export function TransitionFields({ transitions, onChange }: Props) {
  const row = (one: Transition, index: number) => {
    const set = (change: Partial<Transition>) => onChange(transitions.with(index, { ...one, ...change }));
    return (
      <Group key={index} gap="xs" align="end" role="group" aria-label={`Transition ${index + 1}`}>
        <NativeSelect
          label="Move"
          data={["Objects", "Earlier versions"]}
          value={one.noncurrent ? "Earlier versions" : "Objects"}
          onChange={({ target }) => set({ noncurrent: target.selectedIndex === 1, date: "", kept: "" })}
        />
        <NativeSelect
          label="To the class"
          data={[...new Set([...STORAGE_CLASSES.slice(1), one.storageClass])]}
          value={one.storageClass}
          onChange={({ target }) => set({ storageClass: target.value })}
        />
        <TextInput
          label="After (days)"
          type="number"
          min={0}
          flex={1}
          miw={100}
          required={!one.date}
          placeholder={one.date.slice(0, 10)}
          value={one.days}
          onChange={({ target }) => set({ days: target.value, date: "" })}
        />
        <CloseButton
          mb={4}
          aria-label={`Remove transition ${index + 1}`}
          onClick={() => onChange(transitions.toSpliced(index, 1))}
        />
      </Group>
    );
  };
  return (
    <>
      {transitions.map(row)}
      <Button
        variant="subtle"
        size="compact-sm"
        mr="auto"
        leftSection={<IconPlus size={14} />}
        onClick={() => onChange([...transitions, fresh])}
      >
        Add transition
      </Button>
    </>
  );
}
