// SPDX-License-Identifier: Apache-2.0

import { Anchor, Stack } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { formatCount } from "./format";

const shownAtFirst = 4;

/** The first of many `li` elements, and a button that shows the rest. */
export function ShortList({ items }: { items: ReactNode[] }) {
  const [all, setAll] = useState(false);
  return (
    <>
      <Stack component="ul" gap="sm" m={0} p={0}>
        {all ? items : items.slice(0, shownAtFirst)}
      </Stack>
      {items.length > shownAtFirst && (
        <Anchor component="button" size="sm" mt="sm" onClick={() => setAll(!all)}>
          {all ? "Show fewer" : `Show all ${formatCount(items.length)}`}
        </Anchor>
      )}
    </>
  );
}
