// SPDX-License-Identifier: Apache-2.0

import { Text } from "@mantine/core";
import { modals } from "@mantine/modals";
import { useState } from "react";
import { streamAdmin } from "../../api";
import type { Moment } from "../../s3/buckets";
import { formatExactTime, localTime } from "../../ui";
import { TimeField } from "../history/TimeField";
import { useUsage } from "../queries";
import { BulkForm } from "./BulkForm";
import { usePrefixField } from "./usePrefixField";
import { useUndoNotice } from "./window";

/** Asks for the time, unless `moment` is a snapshot. */
export function openRewind(moment: Moment) {
  modals.open({ title: `Rewind ${moment.bucket}`, closeOnClickOutside: false, children: <Rewind {...moment} /> });
}

function Rewind({ bucket, at_unix_ms, snapshot }: Moment) {
  const usage = useUsage(bucket).data?.[0];
  const notice = useUndoNotice(bucket);
  const [time, setTime] = useState<string>();
  const { prefix, field } = usePrefixField();
  // The field has no milliseconds.
  const unixMs = time === undefined ? at_unix_ms : Date.parse(time);
  const request = { target: `${bucket}/${prefix}`, ...(snapshot ? { snapshot } : { to_unix_ms: unixMs }) };
  const reachMs = usage?.versioning === "off" ? usage.undo?.complete_from_unix_ms : undefined;
  return (
    <BulkForm bucket={bucket} action="Rewind" request={request} call={(...call) => streamAdmin("Rewind", ...call)}>
      <Text size="sm">
        Objects get the content that they had {snapshot ? `in snapshot ${snapshot}` : "at that time"}, and newer objects
        are deleted. {usage?.versioning === "enabled" ? "No version is lost, so you can rewind again." : notice}
      </Text>
      {!snapshot && (
        <TimeField
          label="Time"
          description={reachMs !== undefined && `The undo window reaches back to ${formatExactTime(reachMs)}.`}
          required
          value={time ?? (at_unix_ms === undefined ? "" : localTime(at_unix_ms))}
          onChange={setTime}
        />
      )}
      {field}
    </BulkForm>
  );
}
