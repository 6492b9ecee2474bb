// SPDX-License-Identifier: Apache-2.0

import { Stack } from "@mantine/core";
import { PageHeader } from "../ui";
import { Destinations } from "./Destinations";
import { useProgress } from "./queries";
import { Rules } from "./Rules";
import { Sources } from "./Sources";
import { Summary } from "./Summary";

export function ReplicationPage() {
  const { data: status } = useProgress();
  return (
    <>
      <PageHeader title="Replication" description="Copies buckets to another Ballast or any S3 store." />
      <Stack>
        <Sources status={status} />
        <Summary />
        <Rules title="Rules" />
        <Destinations />
      </Stack>
    </>
  );
}
