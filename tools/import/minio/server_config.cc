// SPDX-License-Identifier: Apache-2.0
#include "tools/import/minio/server_config.h"

#include <nlohmann/json.hpp>
#include <optional>

namespace ballast::s3::importer::minio {
namespace {

std::optional<config::Values> ValuesOfTarget(const nlohmann::json& pairs) {
  config::Values values;
  for (const nlohmann::json& pair : pairs) {
    for (const char* name : {"key", "value"}) {
      if (!pair.contains(name) || !pair[name].is_string()) return std::nullopt;
    }
    values[pair["key"].get<std::string>()] = pair["value"].get<std::string>();
  }
  return values;
}

}  // namespace

absl::StatusOr<ServerConfig> ParseServerConfig(absl::string_view file) {
  const absl::Status malformed = absl::DataLossError("config.json has an unknown form");
  const auto json = nlohmann::json::parse(file.begin(), file.end(), nullptr, false);
  if (!json.is_object()) return malformed;
  config::Settings settings;
  for (const auto& subsystem : json.items()) {
    if (!subsystem.value().is_object() && !subsystem.value().is_null()) return malformed;
    for (const auto& target : subsystem.value().items()) {
      const std::optional<config::Values> values = ValuesOfTarget(target.value());
      if (!values.has_value()) return malformed;
      settings[subsystem.key() + (target.key() == "_" ? "" : ":" + target.key())] = *values;
    }
  }
  settings.erase("credentials");  // the root user's, in old releases
  return ServerConfig{
      config::ParseSwitch(config::ValueOf(settings, "api", "root_access")).value_or(true),
      config::Normalize(settings)};
}

}  // namespace ballast::s3::importer::minio
