// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

// What `mc admin config set` stores below .minio.sys. Pure.

namespace ballast::s3::importer::minio {

inline constexpr char kServerConfigKey[] = "config/config.json";

struct ServerConfig {
  bool root_access = true;
  // The targets that are in use, such as "audit_webhook:siem", and the changed settings that clients
  // can notice, such as "site region". Without values, which may be secret.
  std::vector<std::string> other_settings = {};
};

// DATA_LOSS.
absl::StatusOr<ServerConfig> ParseServerConfig(absl::string_view file);

}  // namespace ballast::s3::importer::minio
