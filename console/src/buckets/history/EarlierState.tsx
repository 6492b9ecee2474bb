// SPDX-License-Identifier: Apache-2.0

import { Button, Group, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { useNavigate } from "react-router";
import { Form } from "../../access/forms/Form";
import { useSession } from "../../api";
import { ErrorAlert, localTime, Panel } from "../../ui";
import { bucketPath } from "../paths";
import { useFork } from "../queries";
import { openRewind } from "../undo/Rewind";
import { TimeField } from "./TimeField";
import { viewNameAt } from "./views";

/** A bucket `hasViews`, and can be browsed, if it is or was versioned and is no fork. */
export function EarlierState({ bucket, hasViews }: { bucket: string; hasViews: boolean }) {
  const { role } = useSession();
  const fork = useFork(bucket);
  const navigate = useNavigate();
  const [time, setTime] = useState(() => localTime(Date.now()));
  const unixMs = Date.parse(time);
  const browse = useMutation({
    mutationFn: async () => {
      if (!(unixMs >= 0 && unixMs <= Date.now())) throw new Error("Choose a time in the past.");
      navigate(bucketPath(viewNameAt(bucket, unixMs)));
    },
  });
  const rewind = () => openRewind({ bucket, at_unix_ms: unixMs || undefined });
  return (
    <Panel title="Earlier state">
      <Form onSubmit={hasViews ? browse.mutate : rewind}>
        <Text size="sm" c="dimmed">
          {hasViews
            ? "The bucket as it was, without the versions that were deleted permanently since then."
            : `Return the bucket, or a prefix, to its state at ${fork ? "an earlier time" : "a time within the undo window"}.`}
        </Text>
        <TimeField label="Time" required withAsterisk={false} value={time} onChange={setTime} />
        <Group gap="xs">
          {hasViews && (
            <Button type="submit" size="xs" variant="default">
              Browse
            </Button>
          )}
          {role === "admin" && (
            <Button size="xs" variant="default" onClick={rewind}>
              Rewind…
            </Button>
          )}
        </Group>
        <ErrorAlert error={browse.error} />
      </Form>
    </Panel>
  );
}
