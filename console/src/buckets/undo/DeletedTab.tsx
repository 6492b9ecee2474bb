// SPDX-License-Identifier: Apache-2.0

import { Grid, Stack } from "@mantine/core";
import { useSees, useSession } from "../../api";
import { EarlierState } from "../history/EarlierState";
import { ListedViews } from "../history/ListedViews";
import { Snapshots } from "../history/Snapshots";
import { useFork, useMayHaveVersions } from "../queries";
import { DeletedObjects } from "./DeletedObjects";
import { UndoWindow } from "./UndoWindow";
import { useDeleted } from "./useDeleted";

/** Every way to get back what a bucket had. */
export function DeletedTab({ bucket }: { bucket: string }) {
  const { role } = useSession();
  const seesSnapshots = useSees("ListSnapshots");
  const seesWindow = useSees("ListBuckets");
  const versioned = useMayHaveVersions(bucket);
  const fork = useFork(bucket);
  // Listing a view needs the same right as listing versions.
  const { versionsDenied } = useDeleted(bucket);
  const hasViews = versioned && !fork;
  return (
    <Grid>
      <Grid.Col span={{ base: 12, md: 7 }}>
        <DeletedObjects bucket={bucket} />
      </Grid.Col>
      <Grid.Col span={{ base: 12, md: 5 }}>
        <Stack>
          {((hasViews && !versionsDenied) || role === "admin") && <EarlierState bucket={bucket} hasViews={hasViews} />}
          {hasViews && seesSnapshots && (
            <Stack data-setting="snapshots and views">
              <Snapshots bucket={bucket} />
              <ListedViews bucket={bucket} />
            </Stack>
          )}
          {seesWindow && <UndoWindow bucket={bucket} />}
        </Stack>
      </Grid.Col>
    </Grid>
  );
}
