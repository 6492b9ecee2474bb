// SPDX-License-Identifier: Apache-2.0

import { Text, TextInput, type TextInputProps } from "@mantine/core";
import { zoneName } from "../../ui";

interface Props extends Omit<TextInputProps, "onChange"> {
  label: string;
  value: string;
  onChange: (value: string) => void;
}

/** A local date and time, to the second. `Date.parse` reads its value. */
export function TimeField({ label, onChange, ...props }: Props) {
  const zone = (
    <Text span inherit c="dimmed" fw={400}>
      ({zoneName(Date.parse(props.value) || undefined)})
    </Text>
  );
  return (
    <TextInput
      label={
        <>
          {label} {zone}
        </>
      }
      type="datetime-local"
      step={1}
      onChange={(event) => onChange(event.target.value)}
      {...props}
    />
  );
}
