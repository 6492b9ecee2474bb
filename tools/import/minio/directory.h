// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include "absl/status/statusor.h"

// Directories of MinIO's disks. Errors have the codes of common/env/file_system.h.

namespace ballast::s3::importer::minio {

struct Directory {
  std::set<std::string> subdirectories;  // without symbolic links, which MinIO does not follow
  std::set<std::string> files;           // all other entries
};

absl::StatusOr<Directory> ReadDirectory(const std::string& path);

// Whether an error concerns one disk's data, so that other disks may make up for it. Missing
// permissions and resources do not: they must never be taken for lost data.
bool IsDiskFault(const absl::Status& status);

// Adds advice to PERMISSION_DENIED.
absl::Status ExplainAccess(const absl::Status& status);

}  // namespace ballast::s3::importer::minio
