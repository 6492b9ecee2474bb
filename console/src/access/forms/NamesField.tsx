// SPDX-License-Identifier: Apache-2.0

import { MultiSelect, type MultiSelectProps } from "@mantine/core";
import type { UseQueryResult } from "@tanstack/react-query";
import { namesOf } from "../queries";
import { OPTIONS_SHOWN } from "./Choice";

/** Selects a few of the records of a query by name. */
export function NamesField({ from, ...props }: MultiSelectProps & { from: UseQueryResult<{ name: string }[]> }) {
  return (
    <MultiSelect
      data={namesOf(from.data)}
      error={from.error?.message}
      placeholder={props.value?.length ? "" : "None"}
      searchable
      hidePickedOptions
      limit={OPTIONS_SHOWN}
      {...props}
    />
  );
}
