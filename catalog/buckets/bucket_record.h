// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "catalog/buckets/buckets.h"

namespace ballast::s3 {

// Whether the shards have rules for it.
inline bool HasShardRules(const Bucket& bucket) {
  return !bucket.versioning.empty() || !bucket.notification.empty() || !bucket.undo.empty() ||
         !bucket.snapshots.empty() || !bucket.replication.empty() || !bucket.compression.empty() ||
         !bucket.encryption.empty() || !bucket.storage_class.empty();
}

// The attributes to store with its record.
client::MetadataPairs BucketAttributes(const Bucket& bucket);

// Reading a bucket's record takes several times its size in memory, and precedes authorization. So the
// process reads only a few of the large ones at a time. Thread-safe.

// After the record was read or written.
void NoteBucketRecordBytes(const std::string& name, size_t bytes);

// Runs `read`, after a wait if the record was last noted as large. SlowDown if that takes too long.
absl::Status RunInTurnOfBucket(const std::string& name, absl::FunctionRef<void()> read);

}  // namespace ballast::s3
