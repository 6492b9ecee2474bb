// SPDX-License-Identifier: Apache-2.0

import { Grid, Stack } from "@mantine/core";
import { useSession } from "../../api";
import { EarlierState } from "../history/EarlierState";
import { ListedViews } from "../history/ListedViews";
import { Snapshots } from "../history/Snapshots";
import { useFork, useMayHaveVersions } from "../queries";
import { DeletedObjects } from "./DeletedObjects";
import { UndoWindow } from "./UndoWindow";

/** Every way to get back what a bucket had. */
export function DeletedTab({ bucket }: { bucket: string }) {
  const { role } = useSession();
  const versioned = useMayHaveVersions(bucket);
  const fork = useFork(bucket);
  const hasViews = versioned && !fork;
  return (
    <Grid>
      <Grid.Col span={{ base: 12, md: 7 }}>
        <DeletedObjects bucket={bucket} />
      </Grid.Col>
      <Grid.Col span={{ base: 12, md: 5 }}>
        <Stack>
          {(hasViews || role === "admin") && <EarlierState bucket={bucket} hasViews={hasViews} />}
          {hasViews && role !== "user" && (
            <Stack data-setting="snapshots and views">
              <Snapshots bucket={bucket} />
              <ListedViews bucket={bucket} />
            </Stack>
          )}
          {role !== "user" && <UndoWindow bucket={bucket} />}
        </Stack>
      </Grid.Col>
    </Grid>
  );
}
