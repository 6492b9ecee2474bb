// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "gateway/s3/model/minio_config.h"

// What `mc admin config set` stores below .minio.sys. Pure.

namespace ballast::s3::importer::minio {

inline constexpr char kServerConfigKey[] = "config/config.json";

struct ServerConfig {
  bool root_access = true;
  config::Settings settings = {};  // normalized
};

// DATA_LOSS.
absl::StatusOr<ServerConfig> ParseServerConfig(absl::string_view file);

}  // namespace ballast::s3::importer::minio
