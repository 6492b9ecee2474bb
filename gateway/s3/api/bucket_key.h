// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/statusor.h"
#include "gateway/s3/api/encryption.h"
#include "gateway/s3/model/bucket.h"

namespace ballast::s3 {

// As NewDataKey, for a write that no S3 request describes. Requires: the bucket has default encryption.
absl::StatusOr<DataKey> NewDataKeyOfBucket(KeyRingStore& ring, const Bucket& bucket);

}  // namespace ballast::s3
