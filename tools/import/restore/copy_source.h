// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "gateway/replication/recovery/remote_files.h"

namespace ballast::recovery {

// A store as a destination describes it.
struct CopySource {
  RemoteFiles files;
  Description description;
  std::vector<std::string> generations = {};  // oldest first
};

// Reads the newest description of the one source that `sealing_key` opens. It never falls back to an
// older one by itself, which could bring back revoked keys. With `generation`, the records are that
// one's, and the objects still the newest that can be read.
absl::StatusOr<CopySource> OpenCopySource(s3::importer::Store& store,
                                          const std::string& sealing_key,
                                          const std::string& generation);

}  // namespace ballast::recovery
