// SPDX-License-Identifier: Apache-2.0

import { Alert, Checkbox } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import { PolicyEditor } from "../../access/PolicyEditor";
import { bucketExamples } from "../../access/policyExamples";
import { useSession } from "../../api";
import { getBucketPolicy, putBucketPolicy } from "../../s3/buckets";
import { BUCKETS } from "../queries";
import { PublishPrefix } from "./PublishPrefix";

export function BucketPolicy({ bucket }: { bucket: string }) {
  const { read_only } = useSession();
  const stored = useQuery({ queryKey: [BUCKETS, bucket, "policy"], queryFn: () => getBucketPolicy(bucket) });
  const [widen, setWiden] = useInputState(false);
  return (
    <>
      {stored.data?.anonymousOnly && (
        <Alert color="orange" mb="sm">
          As in MinIO, this policy applies only to anonymous requests.
          {!read_only && (
            <Checkbox mt="xs" label="Save it for signed requests too" checked={widen} onChange={setWiden} />
          )}
        </Alert>
      )}
      <PolicyEditor
        stored={stored}
        store={(edited, next) => putBucketPolicy(bucket, edited, next, edited.anonymousOnly && !widen)}
        examples={bucketExamples(bucket)}
        more={(add) => <PublishPrefix bucket={bucket} add={add} />}
      />
    </>
  );
}
