// SPDX-License-Identifier: Apache-2.0

import { TextInput, type TextInputProps } from "@mantine/core";

interface Props extends Omit<TextInputProps, "onChange"> {
  onChange: (value: string) => void;
}

/** A local date and time, to the second. `Date.parse` reads its value. */
export function TimeField({ onChange, ...props }: Props) {
  return <TextInput type="datetime-local" step={1} onChange={(event) => onChange(event.target.value)} {...props} />;
}
