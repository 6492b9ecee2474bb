// SPDX-License-Identifier: Apache-2.0

import { Button, Group, TextInput } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { IconArrowUp, IconFolderFilled } from "@tabler/icons-react";
import { useQuery } from "@tanstack/react-query";
import { useId, useRef } from "react";
import { useBucketNames } from "../../access/queries";
import { pageQuery } from "../browse/pageQuery";
import { visibleName } from "../Name";
import { directoryOf, nameOf } from "../paths";

export interface Destination {
  bucket: string;
  /** As it was typed. */
  directory: string;
}

/** A bucket and a directory, which can be typed, or chosen from those that start with the text so far. */
export function DestinationFields({ value, onChange }: { value: Destination; onChange: (to: Destination) => void }) {
  const { bucket, directory } = value;
  const listId = useId();
  const field = useRef<HTMLInputElement>(null);
  const [settled] = useDebouncedValue(value, 200);
  const listing = useQuery({ ...pageQuery(settled.bucket, settled.directory), enabled: settled.bucket !== "" });
  const choice = (label: string, Icon: typeof IconArrowUp, chosen: string) => (
    <Button
      key={chosen}
      size="compact-sm"
      variant="default"
      fw={400}
      maw="100%"
      leftSection={<Icon size={14} color="var(--mantine-color-sea-5)" />}
      onClick={() => {
        onChange({ bucket, directory: chosen });
        field.current?.focus();
      }}
    >
      {label}
    </Button>
  );
  return (
    <>
      <TextInput
        label="To bucket"
        required
        list={listId}
        data-autofocus={bucket === "" || undefined}
        autoCapitalize="none"
        value={bucket}
        onChange={({ target }) => onChange({ bucket: target.value.trim(), directory })}
      />
      <datalist id={listId}>
        {useBucketNames().data?.map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
      <TextInput
        ref={field}
        label="To directory"
        description="It is created if it does not exist."
        placeholder="The top of the bucket"
        data-autofocus
        autoCapitalize="none"
        value={directory}
        onChange={({ target }) => onChange({ bucket, directory: target.value })}
      />
      <Group gap={6} mah={128} p={3} m={-3} role="group" aria-label="Directories" style={{ overflowY: "auto" }}>
        {directory && choice("Up", IconArrowUp, directoryOf(directory.slice(0, -1)))}
        {settled === value &&
          listing.data?.prefixes.map((key) => choice(visibleName(nameOf(key)), IconFolderFilled, key))}
      </Group>
    </>
  );
}
