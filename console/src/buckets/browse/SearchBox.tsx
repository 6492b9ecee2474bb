// SPDX-License-Identifier: Apache-2.0

import { CloseButton, NativeSelect, TextInput } from "@mantine/core";
import { IconSearch } from "@tabler/icons-react";
import { useState } from "react";
import { directoryOf, type Place } from "../paths";

const MODES = [
  { value: "search", label: "Contains" },
  { value: "prefix", label: "Starts with" },
];

/** A start is appended to the directory, and needs no scan. In both modes, a final slash opens that directory. */
export function SearchBox({ place, onChange }: { place: Place; onChange: (place: Place) => void }) {
  const { prefix = "", search } = place;
  const directory = directoryOf(prefix);
  const applied = search ?? prefix.slice(directory.length);
  const [draft, setDraft] = useState<{ of: string; text: string }>();
  const [chosen, choose] = useState("search");
  const mode = search ? "search" : applied ? "prefix" : chosen;
  const text = draft?.of === directory + applied ? draft.text : applied;
  const apply = (entered: string, by = mode) => {
    setDraft(undefined);
    choose(by);
    if (by === "prefix" || entered.endsWith("/")) onChange({ prefix: directory + entered });
    else onChange({ prefix: directory, search: entered.trim() });
  };
  return (
    <>
      <NativeSelect
        aria-label="Kind of search"
        data={MODES}
        value={mode}
        onChange={({ target }) => apply(text, target.value)}
      />
      <TextInput
        role="searchbox"
        aria-label="Search"
        placeholder="Type a name and press Enter"
        enterKeyHint="search"
        autoCapitalize="none"
        flex="1 1 160px"
        maw={360}
        leftSection={<IconSearch size={16} />}
        rightSection={text && <CloseButton size="sm" aria-label="Clear search" onClick={() => apply("")} />}
        value={text}
        onChange={(event) => setDraft({ of: directory + applied, text: event.target.value })}
        onKeyDown={(event) => event.key === "Enter" && !event.nativeEvent.isComposing && apply(text)}
      />
    </>
  );
}
