// SPDX-License-Identifier: Apache-2.0

import { Checkbox, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { visibleName } from "../Name";
import { typedDirectory } from "../paths";

/** The part of a bucket that a change covers. The text `dir` means `dir/`, and includes `dir2/` only on request. */
export function usePrefixField(initial = "") {
  const [text, setText] = useInputState(initial);
  const [anyName, setAnyName] = useInputState(initial !== "" && !initial.endsWith("/"));
  const complete = text === "" || text.endsWith("/");
  const field = (
    <>
      <TextInput
        label="Directory"
        placeholder="The whole bucket"
        autoCapitalize="none"
        value={text}
        onChange={setText}
      />
      {!complete && (
        <Checkbox
          className="wrap"
          label={`Also every other name that starts with “${visibleName(text)}”`}
          checked={anyName}
          onChange={setAnyName}
        />
      )}
    </>
  );
  return { prefix: complete || anyName ? text : typedDirectory(text), field };
}
