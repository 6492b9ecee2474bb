// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "catalog/identity/access_keys.h"
#include "client/public/cancellation.h"
#include "importer/minio/disk_conversion.h"

// ballastd's entries of common/types/migrations.h. Each is for a store that lacks one of its start
// records, and runs where that record is first read.

namespace ballast::standalone {

// MigrationId::kRootKeyRecord, if `root` is not among the `stored` keys. Returns the key that probably was
// the root key, or "" if none was. No result: the store's first key is gone and may have been `root`, which
// then stays removed. The age of `disks` identifies the first key.
std::optional<std::string> InferPreviousRootKey(const std::vector<client::AccessKey>& stored,
                                                const client::AccessKey& root,
                                                const std::vector<std::string>& disks);

// MigrationId::kSkippedDataRecord. Not thread-safe; blocks.
class SkippedDataMigration {
 public:
  // Finds on MinIO's disks what the conversion has skipped, and records it. Only the first call reads them.
  absl::Status Run(client::Client& client, const s3::importer::MinioDisks& disks,
                   client::Cancellation& stop);
  bool has_surveyed() const { return survey_.has_value(); }

 private:
  std::optional<absl::StatusOr<s3::importer::DiskSurvey>> survey_;
};

}  // namespace ballast::standalone
