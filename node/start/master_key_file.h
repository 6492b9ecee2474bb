// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/types/node_storage.h"

namespace ballast::standalone {

// Whether `key_file`, which may be empty, lies within one of the store's directories, where it is
// stolen with the disk. A new store is refused with INVALID_ARGUMENT. An existing one must keep serving,
// and gets a report.
absl::StatusOr<std::optional<NodeReport>> CheckMasterKeyFile(
    const std::string& key_file, const std::vector<std::string>& directories, bool is_new_store);

}  // namespace ballast::standalone
