// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "gateway/s3/model/buckets.h"
#include "protos/versions.pb.h"

// The named snapshots in a bucket's record (docs/s3/snapshots.md). Pure. DATA_LOSS if the record is damaged.

namespace ballast::s3 {

struct Snapshot {
  uint64_t id = 0;  // as in AsOf
  std::string name;
  uint64_t created_unix_ms = 0;
};

// Oldest first.
absl::StatusOr<std::vector<Snapshot>> SnapshotsOf(const Bucket& bucket);
// The shards know it once the bucket has no rules pending. NOT_FOUND.
absl::StatusOr<Snapshot> FindSnapshot(const Bucket& bucket, absl::string_view name);

// These two are for Buckets::ChangeRules. INVALID_ARGUMENT, ALREADY_EXISTS, FAILED_PRECONDITION.
absl::Status AddSnapshot(Bucket& bucket, const Snapshot& snapshot);
// Returns what was removed. NOT_FOUND.
absl::StatusOr<Snapshot> RemoveSnapshot(Bucket& bucket, absl::string_view name);

// InvalidBucketState if it has any. `refused` is a clause such as "it cannot be deleted".
absl::Status CheckNoSnapshots(const Bucket& bucket, absl::string_view refused);

absl::Status AddSnapshotRules(const Bucket& bucket, v1::BucketRules& rules);

}  // namespace ballast::s3
