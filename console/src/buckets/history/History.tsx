// SPDX-License-Identifier: Apache-2.0

import { Button, Group, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { useNavigate } from "react-router-dom";
import { Form } from "../../access/forms/Form";
import { useSession } from "../../api";
import { ErrorAlert, localTime, Panel } from "../../ui";
import { bucketPath } from "../paths";
import { openRewind } from "../undo/Rewind";
import { ListedViews } from "./ListedViews";
import { Snapshots } from "./Snapshots";
import { TimeField } from "./TimeField";
import { viewNameAt } from "./views";

/** The earlier states of a bucket that is or was versioned. */
export function History({ bucket }: { bucket: string }) {
  const { role } = useSession();
  return (
    <Stack>
      <AsOf bucket={bucket} />
      {role !== "user" && <Snapshots bucket={bucket} />}
      {role !== "user" && <ListedViews bucket={bucket} />}
    </Stack>
  );
}

function AsOf({ bucket }: { bucket: string }) {
  const { role } = useSession();
  const navigate = useNavigate();
  const [time, setTime] = useState(() => localTime(Date.now()));
  const unixMs = Date.parse(time);
  const browse = useMutation({
    mutationFn: async () => {
      if (!(unixMs >= 0 && unixMs <= Date.now())) throw new Error("Choose a time in the past.");
      navigate(bucketPath(viewNameAt(bucket, unixMs)));
    },
  });
  return (
    <Panel title="Any moment">
      <Form onSubmit={browse.mutate}>
        <Text size="sm" c="dimmed">
          Shows the bucket as it was, read-only. Versions that were deleted permanently since then are missing.
        </Text>
        <Group align="flex-end" gap="xs">
          <TimeField label="Time" required value={time} onChange={setTime} />
          <Button type="submit">Browse</Button>
          {role === "admin" && (
            <Button variant="default" onClick={() => openRewind({ bucket, at_unix_ms: unixMs || undefined })}>
              Rewind…
            </Button>
          )}
        </Group>
        <ErrorAlert error={browse.error} />
      </Form>
    </Panel>
  );
}
