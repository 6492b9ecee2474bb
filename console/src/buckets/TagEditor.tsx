// SPDX-License-Identifier: Apache-2.0

import { Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Form } from "../access/forms/Form";
import { Loaded } from "../access/forms/Loaded";
import { SaveButton } from "../access/forms/SaveButton";
import { useSession } from "../api";
import { getTags, putTags, type Tag } from "../s3/tags";
import type { Resource } from "../s3/target";
import { useEdit } from "../ui";
import { BUCKETS, useChange } from "./queries";
import { TagFields } from "./TagFields";

/** The tags of a bucket or an object. */
export function TagEditor({ resource }: { resource: Resource }) {
  const { read_only } = useSession();
  const stored = useQuery({ queryKey: [BUCKETS, resource, "tags"], queryFn: () => getTags(resource) });
  const { base, draft, setDraft, discard } = useEdit<typeof stored.data, Tag[]>(stored.data);
  const save = useChange(async (tags: Tag[]) => base && putTags(resource, base, tags));
  return (
    <Loaded query={stored}>
      {(data) => {
        const tags = draft ?? data.tags;
        return (
          <Form onSubmit={() => save.mutate(tags, { onSuccess: discard })}>
            {tags.length === 0 && (
              <Text size="sm" c="dimmed">
                No tags.
              </Text>
            )}
            <TagFields tags={tags} onChange={setDraft} readOnly={read_only} />
            {!read_only && (draft || tags.length > 0) && (
              <SaveButton label="Save tags" changed={draft !== undefined} mutation={save} onDiscard={discard} />
            )}
          </Form>
        );
      }}
    </Loaded>
  );
}
