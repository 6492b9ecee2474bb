// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "gateway/s3/model/buckets.h"

namespace ballast::s3 {

// Whether the bucket has had an undo window, snapshots or replication. Version 0.3 refuses its record.
inline bool HasHistoryRules(const Bucket& bucket) {
  return !bucket.undo.empty() || !bucket.snapshots.empty() || !bucket.replication.empty();
}

// Whether the shards have rules for it.
inline bool HasShardRules(const Bucket& bucket) {
  return !bucket.versioning.empty() || !bucket.notification.empty() || HasHistoryRules(bucket) ||
         !bucket.compression.empty() || !bucket.encryption.empty();
}

}  // namespace ballast::s3
