// SPDX-License-Identifier: Apache-2.0

import { CloseButton, TextInput } from "@mantine/core";
import { IconSearch } from "@tabler/icons-react";
import { useState } from "react";
import { directoryOf } from "../paths";

/** Appends the entered text to the directory, so text with a slash also opens a subdirectory. */
export function PrefixSearch({ prefix, onChange }: { prefix: string; onChange: (prefix: string) => void }) {
  const directory = directoryOf(prefix);
  const [draft, setDraft] = useState<{ prefix: string; text: string }>();
  const text = draft?.prefix === prefix ? draft.text : prefix.slice(directory.length);
  const search = (entered: string) => {
    setDraft(undefined);
    onChange(directory + entered);
  };
  return (
    <TextInput
      role="searchbox"
      aria-label="Search by prefix"
      placeholder="Type a prefix and press Enter"
      enterKeyHint="search"
      autoCapitalize="none"
      flex="1 1 180px"
      maw={360}
      leftSection={<IconSearch size={16} />}
      rightSection={text && <CloseButton size="sm" aria-label="Clear search" onClick={() => search("")} />}
      value={text}
      onChange={(event) => setDraft({ prefix, text: event.target.value })}
      onKeyDown={(event) => event.key === "Enter" && !event.nativeEvent.isComposing && search(text)}
    />
  );
}
