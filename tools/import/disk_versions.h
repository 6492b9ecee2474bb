// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "gateway/transfer/store.h"
#include "tools/import/minio/content.h"
#include "tools/import/minio/data_keys.h"
#include "tools/import/minio/stored_key.h"

// Versions on MinIO's disks, as an import sees them.

namespace ballast::s3::importer {

struct StoredVersion {
  std::shared_ptr<const minio::StoredKey> key;
  const minio::Version& version;  // of `key`
  minio::Content content = {};    // empty if it cannot be read
};

// An entry that cannot be read, or that Ballast would refuse, has an obstacle.
History HistoryOf(const std::shared_ptr<const minio::StoredKey>& key,
                  const minio::MasterKeys& master_keys);
// The same without a master key.
History HistoryOf(const std::shared_ptr<const minio::StoredKey>& key);

// Responds to GET or HEAD of `request.stored`: the version, a range or a part of it, its tags, its
// retention, its legal hold or its ACL.
absl::StatusOr<std::unique_ptr<HttpResponse>> OpenVersion(const StoreRequest& request);

}  // namespace ballast::s3::importer
