// SPDX-License-Identifier: Apache-2.0

import { ActionIcon, Group, Select, Stack, Text } from "@mantine/core";
import { IconX } from "@tabler/icons-react";
import { useSession } from "../../api";
import { ErrorAlert } from "../../ui";
import { useAccessChange } from "../queries";
import { OPTIONS_SHOWN } from "./Choice";
import { Paged } from "./Paged";

interface Props {
  names: string[];
  /** What they are, such as "members". */
  plural: string;
  /** All names that can be in the list. */
  candidates: string[];
  /** Such as "Add a member" and "Remove". */
  addLabel: string;
  removeLabel: string;
  change: (name: string, included: boolean) => Promise<unknown>;
}

/** A list of names that may be long. Each change is stored at once. */
export function NameList({ names, plural, candidates, addLabel, removeLabel, change }: Props) {
  const admin = useSession().role === "admin";
  const save = useAccessChange(([name, included]: [string, boolean]) => change(name, included));
  const present = new Set(names);
  return (
    <Stack gap="xs">
      {admin && (
        <Select
          // The search text stays after a choice unless the field is new.
          key={save.submittedAt}
          size="xs"
          aria-label={addLabel}
          placeholder={addLabel}
          data={candidates.filter((name) => !present.has(name))}
          searchable
          limit={OPTIONS_SHOWN}
          nothingFoundMessage="Nothing to add"
          disabled={save.isPending}
          value={null}
          onChange={(name) => name && save.mutate([name, true])}
        />
      )}
      <ErrorAlert error={save.error} />
      <Paged items={names} plural={plural} textsOf={(name) => [name]} pageSize={10}>
        {(shown) => (
          <Stack component="ul" aria-label={plural} gap={2} m={0} p={0}>
            {shown.map((name) => (
              <Group component="li" key={name} justify="space-between" wrap="nowrap">
                <Text size="sm" className="wrap">
                  {name}
                </Text>
                {admin && (
                  <ActionIcon
                    variant="subtle"
                    color="gray"
                    aria-label={`${removeLabel} ${name}`}
                    onClick={() => save.mutate([name, false])}
                  >
                    <IconX size={16} />
                  </ActionIcon>
                )}
              </Group>
            ))}
          </Stack>
        )}
      </Paged>
    </Stack>
  );
}
