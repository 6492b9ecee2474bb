// SPDX-License-Identifier: Apache-2.0

import { SimpleGrid, Text, TextInput } from "@mantine/core";
import type { RateLimits } from "../../api/admin_types";
import { parseSize, sizeText } from "../../ui/sizes";

/** The fields that have been edited. */
export interface LimitsDraft {
  requests?: string;
  bandwidth?: string;
}

export function isEdited(draft: LimitsDraft): boolean {
  return draft.requests !== undefined || draft.bandwidth !== undefined;
}

function parseLimit(text: string | undefined, parse: (text: string) => number, problem: string) {
  if (text === undefined) return undefined;
  if (text.trim() === "") return 0;
  const value = parse(text.trim().replace(/\/s$/, ""));
  if (!Number.isSafeInteger(value) || value <= 0) throw new Error(`${problem} Leave the field empty for no limit.`);
  return value;
}

/** Has only the edited limits. Throws if one is invalid. */
export function parseLimits(draft: LimitsDraft): RateLimits {
  return {
    requests_per_second: parseLimit(draft.requests, Number, "Requests must be a whole number above 0."),
    bytes_per_second: parseLimit(draft.bandwidth, parseSize, "Bandwidth must be a size such as 50 MiB."),
  };
}

interface Props {
  stored?: RateLimits;
  draft: LimitsDraft;
  onChange: (draft: LimitsDraft) => void;
  readOnly?: boolean;
}

export function LimitFields({ stored, draft, onChange, readOnly }: Props) {
  return (
    <div>
      <SimpleGrid cols={{ base: 1, xs: 2 }}>
        <TextInput
          label="Requests per second"
          placeholder="No limit"
          inputMode="numeric"
          readOnly={readOnly}
          value={draft.requests ?? String(stored?.requests_per_second || "")}
          onChange={(event) => onChange({ ...draft, requests: event.target.value })}
        />
        <TextInput
          label="Bandwidth per second"
          placeholder="No limit"
          readOnly={readOnly}
          value={draft.bandwidth ?? sizeText(stored?.bytes_per_second ?? 0)}
          onChange={(event) => onChange({ ...draft, bandwidth: event.target.value })}
        />
      </SimpleGrid>
      <Text size="xs" c="dimmed" mt={4}>
        Limits apply at each endpoint, which delays the requests that exceed them. Bandwidth, such as 50 MiB, covers
        uploads and downloads together.
      </Text>
    </div>
  );
}
