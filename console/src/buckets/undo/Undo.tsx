// SPDX-License-Identifier: Apache-2.0

import { Alert, Button, Grid, Stack, Text } from "@mantine/core";
import { Loaded } from "../../access/forms/Loaded";
import { useSession } from "../../api";
import { Panel } from "../../ui";
import { useUsage } from "../queries";
import { DeletedObjects } from "./DeletedObjects";
import { openRewind } from "./Rewind";
import { UndoWindow } from "./UndoWindow";

export function Undo({ bucket }: { bucket: string }) {
  const admin = useSession().role === "admin";
  return (
    <Loaded query={useUsage(bucket)}>
      {([usage]) =>
        usage?.undo ? (
          <Grid>
            <Grid.Col span={{ base: 12, md: 8 }}>
              <DeletedObjects bucket={bucket} versioning={usage.versioning} />
            </Grid.Col>
            <Grid.Col span={{ base: 12, md: 4 }}>
              <Stack>
                <UndoWindow bucket={bucket} state={usage.undo} />
                {admin && (
                  <Panel title="Rewind">
                    <Text size="sm" c="dimmed" mb="sm">
                      Returns the bucket, or a prefix, to its state at an earlier time.
                    </Text>
                    <Button size="xs" variant="default" onClick={() => openRewind({ bucket })}>
                      Rewind…
                    </Button>
                  </Panel>
                )}
              </Stack>
            </Grid.Col>
          </Grid>
        ) : (
          <Alert color="orange" title="Undo is not available yet">
            Deleted objects are kept once the whole cluster has been upgraded to feature level 9.
          </Alert>
        )
      }
    </Loaded>
  );
}
