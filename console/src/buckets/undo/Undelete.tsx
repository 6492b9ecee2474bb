// SPDX-License-Identifier: Apache-2.0

import { Checkbox, Text, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { modals } from "@mantine/modals";
import { useState } from "react";
import { streamAdmin } from "../../api";
import { TimeField } from "../history/TimeField";
import { BulkForm } from "./BulkForm";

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
  const [prefix, setPrefix] = useInputState(firstPrefix);
  const [since, setSince] = useState("");
  const [expired, setExpired] = useInputState(false);
  const [allVersions, setAllVersions] = useInputState(false);
  const request = {
    target: `${bucket}/${prefix}`,
    bucket_id: bucketId,
    since_unix_ms: since ? Date.parse(since) : undefined,
    expired,
    all_versions: allVersions,
  };
  return (
    <BulkForm bucket={bucket} action="Restore" request={request} call={(...call) => streamAdmin("Undelete", ...call)}>
      <Text size="sm">
        {bucketId
          ? "The bucket comes back with its settings, and with the deleted objects that are still kept."
          : "Deleted objects come back with their last content. Keys that have an object now are skipped."}
        {versioned && " This includes objects behind a delete marker, however old it is."}
      </Text>
      <TextInput
        label="Prefix"
        placeholder="The whole bucket"
        autoCapitalize="none"
        value={prefix}
        onChange={setPrefix}
      />
      <TimeField label="Deleted since" description="Leave it empty for any time." value={since} onChange={setSince} />
      <Checkbox label="Also what lifecycle rules removed" checked={expired} onChange={setExpired} />
      {versioned !== false && (
        <Checkbox
          label="Also earlier versions"
          description="Of objects whose versions were all deleted, in a versioned bucket."
          checked={allVersions}
          onChange={setAllVersions}
        />
      )}
    </BulkForm>
  );
}
