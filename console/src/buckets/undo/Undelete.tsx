// SPDX-License-Identifier: Apache-2.0

import { Checkbox, Group, Radio, Text } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { modals } from "@mantine/modals";
import { useState } from "react";
import { streamAdmin } from "../../api";
import { TimeField } from "../history/TimeField";
import { BulkForm } from "./BulkForm";
import { usePrefixField } from "./usePrefixField";

interface Props {
  bucket: string;
  prefix?: string;
  /** Whether versioning is enabled; absent if that is not known. */
  versioned?: boolean;
  /** Of a deleted bucket, which is restored first. */
  bucketId?: string;
}

export function openUndelete(props: Props) {
  const title = props.bucketId ? `Restore ${props.bucket}` : "Restore deleted objects";
  modals.open({ title, closeOnClickOutside: false, children: <Undelete {...props} /> });
}

function Undelete({ bucket, prefix: firstPrefix = "", versioned, bucketId }: Props) {
  const { prefix, field } = usePrefixField(firstPrefix);
  const [scope, setScope] = useState("last");
  const [since, setSince] = useState("");
  const [expired, setExpired] = useInputState(false);
  const request = {
    target: `${bucket}/${prefix}`,
    bucket_id: bucketId,
    ...(scope === "last"
      ? { id: "last" }
      : { since_unix_ms: since ? Date.parse(since) : 1, expired, all_versions: versioned }),
  };
  return (
    <BulkForm bucket={bucket} action="Restore" request={request} call={(...call) => streamAdmin("Undelete", ...call)}>
      <Text size="sm">
        {bucketId
          ? "The bucket comes back with its settings, objects and versions."
          : "Deleted objects come back as they were. Keys that have an object now are skipped."}
      </Text>
      {field}
      <Radio.Group label="What to restore" value={scope} onChange={setScope}>
        <Group mt={4}>
          <Radio value="last" label="The last deletion" />
          <Radio value="all" label="Everything deleted" />
        </Group>
      </Radio.Group>
      {scope === "all" && (
        <>
          <TimeField
            label="Deleted since"
            description="Leave it empty for any time."
            value={since}
            onChange={setSince}
          />
          <Checkbox label="Also what lifecycle rules removed" checked={expired} onChange={setExpired} />
        </>
      )}
    </BulkForm>
  );
}
