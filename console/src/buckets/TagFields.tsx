// SPDX-License-Identifier: Apache-2.0

import { Button, CloseButton, Group, TextInput } from "@mantine/core";
import { IconPlus } from "@tabler/icons-react";
import type { Tag } from "../s3/tags";

interface Props {
  tags: Tag[];
  onChange: (tags: Tag[]) => void;
  readOnly?: boolean;
}

export function TagFields({ tags, onChange, readOnly }: Props) {
  return (
    <>
      {tags.map((tag, index) => (
        <Group key={index} gap="xs" wrap="nowrap">
          <TextInput
            aria-label={`Key of tag ${index + 1}`}
            placeholder="Key"
            flex={1}
            required
            readOnly={readOnly}
            value={tag.key}
            onChange={(event) => onChange(tags.with(index, { ...tag, key: event.target.value }))}
          />
          <TextInput
            aria-label={`Value of tag ${index + 1}`}
            placeholder="Value"
            flex={1}
            readOnly={readOnly}
            value={tag.value}
            onChange={(event) => onChange(tags.with(index, { ...tag, value: event.target.value }))}
          />
          {!readOnly && (
            <CloseButton aria-label={`Remove tag ${index + 1}`} onClick={() => onChange(tags.toSpliced(index, 1))} />
          )}
        </Group>
      ))}
      {!readOnly && (
        <Button
          variant="subtle"
          size="compact-sm"
          mr="auto"
          leftSection={<IconPlus size={14} />}
          onClick={() => onChange([...tags, { key: "", value: "" }])}
        >
          Add tag
        </Button>
      )}
    </>
  );
}
