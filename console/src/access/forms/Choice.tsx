// SPDX-License-Identifier: Apache-2.0

import { NativeSelect, type NativeSelectProps, Select } from "@mantine/core";
import type { ReactNode } from "react";

/** The most options that a list with a search shows at once. */
export const OPTIONS_SHOWN = 50;
const NATIVE_OPTIONS_MAX = 200;

export type ChoiceData = NonNullable<NativeSelectProps["data"]>;

export interface ChoiceProps {
  label: string;
  description?: ReactNode;
  error?: string;
  value: string;
  onChange: (value: string) => void;
}

/** Selects one option: from the browser's own list, or with a search if there are many. */
export function Choice({ data, onChange, ...props }: ChoiceProps & { data: ChoiceData }) {
  let count = 0;
  for (const item of data) count += typeof item !== "string" && "items" in item ? item.items.length : 1;
  if (count <= NATIVE_OPTIONS_MAX)
    return <NativeSelect data={data} onChange={(event) => onChange(event.target.value)} {...props} />;
  return (
    <Select
      data={data}
      searchable
      limit={OPTIONS_SHOWN}
      allowDeselect={false}
      nothingFoundMessage="Nothing matches"
      onFocus={(event) => event.target.select()}
      onChange={(value) => onChange(value ?? "")}
      {...props}
    />
  );
}
