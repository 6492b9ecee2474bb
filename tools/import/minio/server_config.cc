// SPDX-License-Identifier: Apache-2.0
#include "tools/import/minio/server_config.h"

#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <tuple>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"

namespace ballast::s3::importer::minio {
namespace {

using ConfigValues = std::map<std::string, std::string>;

constexpr const char* kTargetAddressKeys[] = {
    "address",           "broker",      "brokers",  "config_url",
    "connection_string", "dsn_string",  "endpoint", "endpoints",
    "nsqd_address",      "server_addr", "url"};
constexpr std::tuple<const char*, const char*, const char*> kVisibleDefaults[] = {
    {"api", "cors_allow_origin", "*"},
    {"api", "object_max_versions", "9223372036854775807"},
    {"api", "requests_max", "0"},
    {"api", "stale_uploads_expiry", "24h"},
    {"region", "name", ""},
    {"site", "region", ""},
    {"storage_class", "standard", ""}};

std::optional<ConfigValues> ValuesOfTarget(const nlohmann::json& pairs) {
  ConfigValues values;
  for (const nlohmann::json& pair : pairs) {
    for (const char* name : {"key", "value"}) {
      if (!pair.contains(name) || !pair[name].is_string()) return std::nullopt;
    }
    values[pair["key"].get<std::string>()] = pair["value"].get<std::string>();
  }
  return values;
}

void AddConfigTarget(const std::string& name, ConfigValues values, ServerConfig& config) {
  if (name == "api") config.root_access = values["root_access"] != "off";
  const bool has_address =
      absl::c_any_of(kTargetAddressKeys, [&](const char* key) { return !values[key].empty(); });
  if (values["enable"] == "on" || (has_address && values["enable"] != "off")) {
    config.other_settings.push_back(name);
  }
  for (const auto& [subsystem, key, initial] : kVisibleDefaults) {
    if (name == subsystem && !values[key].empty() && values[key] != initial) {
      config.other_settings.push_back(absl::StrCat(name, " ", key));
    }
  }
}

}  // namespace

absl::StatusOr<ServerConfig> ParseServerConfig(absl::string_view file) {
  const absl::Status malformed = absl::DataLossError("config.json has an unknown form");
  const auto json = nlohmann::json::parse(file.begin(), file.end(), nullptr, false);
  if (!json.is_object()) return malformed;
  ServerConfig config;
  for (const auto& subsystem : json.items()) {
    if (!subsystem.value().is_object() && !subsystem.value().is_null()) return malformed;
    for (const auto& target : subsystem.value().items()) {
      const std::optional<ConfigValues> values = ValuesOfTarget(target.value());
      if (!values.has_value()) return malformed;
      AddConfigTarget(subsystem.key() + (target.key() == "_" ? "" : ":" + target.key()), *values,
                      config);
    }
  }
  return config;
}

}  // namespace ballast::s3::importer::minio
