// SPDX-License-Identifier: Apache-2.0

import { Group, Pagination, Text, TextInput } from "@mantine/core";
import { IconSearch } from "@tabler/icons-react";
import { type ReactNode, useState } from "react";
import { formatCount } from "../../ui";

const FILTER_FROM = 8;

interface Props<T> {
  items: T[];
  /** What the items are, such as "users". */
  plural: string;
  /** The texts of an item that the filter searches. */
  textsOf: (item: T) => (string | undefined)[];
  pageSize?: number;
  children: (shown: T[]) => ReactNode;
}

/** One page of a list that may be long, with a filter. */
export function Paged<T>({ items, plural, textsOf, pageSize = 50, children }: Props<T>) {
  const [filter, setFilter] = useState("");
  const [wantedPage, setPage] = useState(1);
  const wanted = filter.trim().toLowerCase();
  const matches = wanted
    ? items.filter((item) => textsOf(item).some((text) => text?.toLowerCase().includes(wanted)))
    : items;
  const pages = Math.ceil(matches.length / pageSize);
  const page = Math.max(1, Math.min(wantedPage, pages));
  const first = (page - 1) * pageSize;
  const shown = matches.slice(first, first + pageSize);
  return (
    <div>
      {(items.length >= FILTER_FROM || filter) && (
        <TextInput
          type="search"
          size="xs"
          mb="xs"
          maw={320}
          aria-label={`Filter ${plural}`}
          placeholder={`Filter ${plural}`}
          leftSection={<IconSearch size={14} />}
          value={filter}
          onChange={(event) => {
            setFilter(event.target.value);
            setPage(1);
          }}
        />
      )}
      {shown.length > 0 && children(shown)}
      {shown.length === 0 && (
        <Text size="sm" c="dimmed">
          {wanted ? "Nothing matches the filter." : `No ${plural}.`}
        </Text>
      )}
      {pages > 1 && (
        <Pagination.Root size="sm" total={pages} value={page} onChange={setPage}>
          <Group gap="xs" mt="xs" justify="flex-end">
            <Text size="xs" c="dimmed">
              {formatCount(first + 1)}–{formatCount(first + shown.length)} of {formatCount(matches.length)}
            </Text>
            <Pagination.Previous aria-label="Previous page" />
            <Pagination.Next aria-label="Next page" />
          </Group>
        </Pagination.Root>
      )}
    </div>
  );
}
