// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "gateway/s3/model/buckets.h"

namespace ballast::s3 {

// Whether the shards have rules for it.
inline bool HasShardRules(const Bucket& bucket) {
  return !bucket.versioning.empty() || !bucket.notification.empty() || !bucket.undo.empty() ||
         !bucket.snapshots.empty() || !bucket.replication.empty() || !bucket.compression.empty() ||
         !bucket.encryption.empty();
}

}  // namespace ballast::s3
