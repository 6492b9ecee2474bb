// SPDX-License-Identifier: Apache-2.0

import { Grid, Stack } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { PolicyEditor } from "../../access/PolicyEditor";
import { bucketExamples } from "../../access/policyExamples";
import { useSession } from "../../api";
import { Rules } from "../../replication/Rules";
import { getBucketPolicy, putBucketPolicy } from "../../s3/buckets";
import { Panel } from "../../ui";
import { BUCKETS } from "../queries";
import { TagEditor } from "../TagEditor";
import { Compression } from "./Compression";
import { DeleteBucket } from "./DeleteBucket";
import { Encryption } from "./Encryption";
import { EventRules } from "./EventRules";
import { Lifecycle } from "./Lifecycle";
import { Limits } from "./Limits";
import { LockDefault } from "./LockDefault";
import { Quota } from "./Quota";
import { VersioningSetting } from "./VersioningSetting";

/** Each panel loads on its own, because a key may have the right to only some settings. */
export function Settings({ bucket }: { bucket: string }) {
  const { role, read_only } = useSession();
  const policy = useQuery({ queryKey: [BUCKETS, bucket, "policy"], queryFn: () => getBucketPolicy(bucket) });
  return (
    <Grid>
      <Grid.Col span={{ base: 12, md: 5 }}>
        <Stack>
          {role !== "user" && <Quota bucket={bucket} />}
          {role !== "user" && <Limits bucket={bucket} />}
          {role !== "user" && <Compression bucket={bucket} />}
          <VersioningSetting bucket={bucket} />
          <LockDefault bucket={bucket} />
          <Panel title="Tags">
            <TagEditor resource={{ bucket }} />
          </Panel>
        </Stack>
      </Grid.Col>
      <Grid.Col span={{ base: 12, md: 7 }}>
        <Stack>
          <Encryption bucket={bucket} />
          <Lifecycle bucket={bucket} />
          <EventRules bucket={bucket} />
          {role !== "user" && <Rules title="Replication" bucket={bucket} />}
          <Panel title="Bucket policy">
            <PolicyEditor
              stored={policy}
              store={(text) => putBucketPolicy(bucket, text)}
              examples={bucketExamples(bucket)}
            />
          </Panel>
          {!read_only && <DeleteBucket bucket={bucket} />}
        </Stack>
      </Grid.Col>
    </Grid>
  );
}
