// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "common/env/file_system.h"
#include "common/security/security_directory.h"

namespace ballast::standalone {

// `ballastd --recover`: makes this stopped node the only voter of both groups below `root`, and
// records in `security` that the other members are to be locked out. Repeatable after a crash.
//   INVALID_ARGUMENT      `cluster_id` is not this cluster's
//   FAILED_PRECONDITION   this node holds no metadata, or a majority of the voters responds
absl::Status RecoverNode(FileSystem& fs, const std::string& root, const std::string& cluster_id,
                         security::SecurityStore& security);

}  // namespace ballast::standalone
