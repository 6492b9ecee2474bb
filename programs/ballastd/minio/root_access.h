// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/public/client.h"

// MinIO's `api root_access` (docs/start/from_minio.md). Its state is a start
// record, and it acts through the keys' own status, which every endpoint obeys.

namespace ballast::standalone {

struct RootRestriction {
  std::string reason;  // why access is off, for people; empty: it is on
  // Of the keys of the store's own account, only these are affected. Absent: all.
  std::optional<std::vector<std::string>> keys = std::nullopt;
};

struct RootAccessSources {
  std::string root_user;
  std::string own_key;           // of --access-key, which stays enabled unless it is the root user
  std::optional<bool> variable;  // MINIO_API_ROOT_ACCESS
  // Reads MinIO's configuration; absent if there is none. Called only until something has decided.
  std::function<std::optional<RootRestriction>()> read_stored;
  const char* variable_name = "MINIO_API_ROOT_ACCESS";  // or what else has set `variable`
};

// Disables the root key and its service accounts, or enables those that it has disabled. Returns a
// note for the operator if access is off, and otherwise "". The next call finishes an interrupted one.
absl::StatusOr<std::string> ApplyRootAccess(client::Client& client,
                                            const RootAccessSources& sources);

}  // namespace ballast::standalone
