// SPDX-License-Identifier: Apache-2.0

import { Stack } from "@mantine/core";
import { PageHeader } from "../ui";
import { Destinations } from "./Destinations";
import { Rules } from "./Rules";
import { Summary } from "./Summary";

export function ReplicationPage() {
  return (
    <>
      <PageHeader title="Replication" description="Copies buckets to another Ballast or any S3 store." />
      <Stack>
        <Summary />
        <Rules title="Rules" />
        <Destinations />
      </Stack>
    </>
  );
}
