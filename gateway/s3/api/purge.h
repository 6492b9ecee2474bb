// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "gateway/s3/api/call.h"

namespace ballast::s3 {

// DeleteObject with MinIO's x-minio-force-delete: removes all versions of the key and of the keys below "KEY/".
// Deletes nothing unless the caller may delete each of them and the bucket has no object lock.
absl::Status PurgePrefix(Call& call);

}  // namespace ballast::s3
