// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "gateway/s3/api/call.h"
#include "protos/object_info.pb.h"

// The operations on a bucket's replication (docs/reference/replication.md).

namespace ballast::s3 {

absl::Status GetBucketReplication(Call& call);
absl::Status PutBucketReplication(Call& call);
absl::Status DeleteBucketReplication(Call& call);
// MinIO's, for `mc replicate status`.
absl::Status GetBucketReplicationMetrics(Call& call);

// Adds x-amz-replication-status, if the version has one.
void DescribeReplication(Call& call, const v1::ObjectInfo& object);

// InvalidBucketState if the bucket has replication rules.
absl::Status CheckMaySuspendVersioning(const Bucket& bucket);

}  // namespace ballast::s3
