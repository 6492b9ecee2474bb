// SPDX-License-Identifier: Apache-2.0
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "admin/methods/integrations/methods.h"
#include "admin/minio/handlers.h"
#include "catalog/config/minio_config.h"
#include "common/base/status_macros.h"
#include "common/types/objects/events.h"
#include "protos/admin_config.pb.h"
#include "protos/admin_openid.pb.h"

namespace ballast::admin::minio {
namespace {

constexpr s3::ErrorCode kBadConfig{"XMinioConfigError", 400};
constexpr s3::ErrorCode kNoSuchConfig{"XMinioConfigNotFoundError", 404};

absl::Status AsConfigError(const absl::Status& status) {
  return Recode(Recode(status, absl::StatusCode::kInvalidArgument, kBadConfig),
                absl::StatusCode::kNotFound, kNoSuchConfig);
}

Body ShowConfigLines(Exchange& exchange, const std::string& entry, bool with_secrets) {
  api::ShowConfigRequest request;
  request.set_entry(entry);
  request.set_with_secrets(with_secrets);
  const auto shown = exchange.Call<api::ShowConfigResponse>(request);
  RETURN_IF_ERROR(AsConfigError(shown.status()));
  return shown->text();
}

Body SendConfigChange(Exchange& exchange, const api::ChangeConfigRequest& request) {
  const auto changed = exchange.Call<api::ChangeConfigResponse>(request);
  RETURN_IF_ERROR(
      Recode(AsConfigError(changed.status()), absl::StatusCode::kFailedPrecondition, kBadConfig));
  if (!changed->needs_restart()) exchange.reply->AddHeader("x-minio-config-applied", "true");
  return std::string();
}

std::string SubsystemHelp(const s3::config::Subsystem& row) {
  if (!row.applied.empty()) return "supported";
  return absl::StrCat(row.is_unsupported() ? "not supported" : "without effect",
                      row.advice.empty() ? "" : "; ", row.advice);
}

std::string KeyDescription(const s3::config::Subsystem& row, const std::string& key,
                           const std::string& initial) {
  for (const api::IntegrationKind& kind : IntegrationKinds()) {
    for (const api::IntegrationField& field : kind.fields()) {
      if (kind.kind() != row.name || field.key() != key) continue;
      return absl::StrCat(field.label(), field.required() ? " (required)" : "",
                          field.variable_only() ? " (only as a variable)" : "",
                          field.help().empty() ? "" : ". ", field.help(),
                          initial.empty() ? "" : ". Default: ", initial);
    }
  }
  return initial.empty() ? "no default" : "default: " + initial;
}

Value KeyHelp(const std::string& key, const std::string& description, bool has_targets) {
  return {{"key", key},
          {"description", description},
          {"optional", true},
          {"type", "string"},
          {"multipleTargets", has_targets}};
}

}  // namespace

Body GetConfig(Exchange& exchange) {
  return ShowConfigLines(exchange, exchange.Parameter("key"), /*with_secrets=*/false);
}

Body ExportConfig(Exchange& exchange) {
  return ShowConfigLines(exchange, "", /*with_secrets=*/true);
}

Body SetConfig(Exchange& exchange) {
  api::ChangeConfigRequest request;
  request.set_set_lines(exchange.body);
  return SendConfigChange(exchange, request);
}

Body ResetConfig(Exchange& exchange) {
  api::ChangeConfigRequest request;
  request.set_reset_lines(exchange.body);
  return SendConfigChange(exchange, request);
}

Body ImportConfig(Exchange& exchange) {
  api::ChangeConfigRequest request;
  request.set_all_lines(exchange.body);
  return SendConfigChange(exchange, request);
}

Body DescribeConfigKeys(Exchange& exchange) {
  const std::string name = exchange.Parameter("subSys");
  const std::string wanted = exchange.Parameter("key");
  Value keys = Value::array();
  if (name.empty()) {
    for (const s3::config::Subsystem& row : s3::config::Subsystems())
      keys.push_back(KeyHelp(std::string(row.name), SubsystemHelp(row), row.has_targets()));
    return TextOf({{"subSys", ""}, {"keysHelp", keys}});
  }
  const s3::config::Subsystem* const row = s3::config::SubsystemOf(name);
  if (row == nullptr) return s3::MakeError(kBadConfig, "unknown subsystem");
  for (const auto& [key, initial] : s3::config::DefaultsIn(row->applied)) {
    if (!wanted.empty() && wanted != key) continue;
    keys.push_back(KeyHelp(exchange.query.Has("env") ? s3::config::VariableOf(name, key) : key,
                           KeyDescription(*row, key, initial),
                           /*has_targets=*/false));
  }
  return TextOf({{"subSys", std::string(row->name)},
                 {"description", SubsystemHelp(*row)},
                 {"multipleTargets", row->has_targets()},
                 {"keysHelp", keys}});
}

Body RestartService(Exchange& exchange) {
  if (exchange.Parameter("action") != "restart") {
    return s3::MakeError(kUnknownRoute,
                         "Ballast implements only the action 'restart'; to stop a machine, send it "
                         "SIGTERM, and to copy its disks while it runs, use 'ballast hold'");
  }
  api::RestartNodesRequest request;
  request.set_dry_run(exchange.Parameter("dry-run") == "true");
  RETURN_IF_ERROR(exchange.Do(request));
  Value result = {{"action", "restart"}, {"dryRun", request.dry_run()}};
  result["results"][0]["host"] = std::string(exchange.host);
  return TextOf(result);
}

// The routes idp-config/TYPE[/NAME], which are a view of the entries identity_ldap and identity_openid.

namespace {

// The entries of the path's type, without secrets.
struct IdpEntries {
  std::string type;
  std::string entry;  // that the path names
  s3::config::Settings variables = {};
  s3::config::Settings effective = {};

  bool exists() const { return effective.contains(entry); }
};

absl::StatusOr<IdpEntries> ReadIdpEntries(const Exchange& exchange) {
  const std::vector<std::string> path = absl::StrSplit(exchange.path, absl::MaxSplits('/', 2));
  const std::string name = path.size() > 2 ? path[2] : "_";
  if (path[1] != "ldap" && path[1] != "openid") {
    return s3::MakeError({"XMinioAdminConfigInvalidIDPType", 400},
                         "the type must be ldap or openid");
  }
  if (path[1] == "ldap" && name != "_") {
    return s3::MakeError({"XMinioAdminConfigLDAPNonDefaultConfigName", 400},
                         "there is one LDAP configuration, and it has no name");
  }
  if (!IsEventTargetName(name))
    return s3::MakeError(kInvalidParameter, "a name has 1 to 64 letters, digits, - and _");
  api::ShowConfigRequest request;
  request.set_entry("identity_" + path[1]);
  ASSIGN_OR_RETURN(const auto shown, exchange.Call<api::ShowConfigResponse>(request));
  s3::config::Values variables;
  for (absl::string_view line : absl::StrSplit(shown.text(), '\n')) {
    if (!absl::ConsumePrefix(&line, "# ")) continue;
    const std::pair<std::string, std::string> pair = absl::StrSplit(line, absl::MaxSplits('=', 1));
    variables.insert(pair);
  }
  ASSIGN_OR_RETURN(const s3::config::Settings stored, s3::config::SetLines({}, shown.text()));
  IdpEntries idp{.type = path[1], .entry = request.entry() + (name == "_" ? "" : ":" + name)};
  idp.variables = s3::config::SettingsOfVariables(variables);
  idp.effective = s3::config::Overlay(stored, idp.variables);
  const std::string address(s3::config::SubsystemOf(idp.entry)->address);
  std::erase_if(idp.effective, [&](const auto& one) { return !one.second.contains(address); });
  return idp;
}

// By entry.
absl::StatusOr<s3::config::Values> ReadRoleArns(const Exchange& exchange, const IdpEntries& idp) {
  s3::config::Values arns;
  if (idp.type != "openid" || idp.effective.empty()) return arns;
  ASSIGN_OR_RETURN(const auto all, exchange.Call<api::ListOpenIdProvidersResponse>(
                                       api::ListOpenIdProvidersRequest()));
  for (const api::OpenIdProvider& provider : all.providers()) {
    if (provider.role_policies().empty()) continue;
    arns[absl::StrCat(s3::config::kOpenId, ":", provider.name())] = provider.role_arn();
    if (provider.name() == "default") arns[s3::config::kOpenId] = provider.role_arn();
  }
  return arns;
}

absl::Status NoSuchIdp(const IdpEntries& idp) {
  return s3::MakeError({"XMinioAdminNoSuchConfigTarget", 400}, idp.entry + " is not configured");
}

Body SetIdpValues(Exchange& exchange, const IdpEntries& idp) {
  if (absl::StrContains(exchange.body, '\n'))
    return s3::MakeError(kInvalidParameter, "the settings must be in one line");
  // mc enables an entry by resetting that key.
  exchange.body =
      absl::StrCat(idp.entry, " ", exchange.body == "enable=" ? "enable=on" : exchange.body);
  return SetConfig(exchange);
}

absl::StatusOr<api::ListKmsKeysResponse> ReadKmsKeys(const Exchange& exchange) {
  auto response = exchange.Call<api::ListKmsKeysResponse>(api::ListKmsKeysRequest());
  if (!response.ok() || !response->keys().empty()) return response;
  return s3::MakeError(
      {"NotImplemented", 501},
      "the store has no named key; see MINIO_KMS_SECRET_KEY, --encryption-key-file and kms_vault");
}

std::string DefaultKmsKey(const api::ListKmsKeysResponse& response) {
  for (const auto& key : response.keys()) {
    if (key.is_default()) return key.name();
  }
  return "";
}

}  // namespace

Body AddIdp(Exchange& exchange) {
  ASSIGN_OR_RETURN(const IdpEntries idp, ReadIdpEntries(exchange));
  if (!idp.exists()) return SetIdpValues(exchange, idp);
  return s3::MakeError({"XMinioAdminConfigIDPCfgNameAlreadyExists", 400},
                       idp.entry + " already exists; use 'update'");
}

Body UpdateIdp(Exchange& exchange) {
  ASSIGN_OR_RETURN(const IdpEntries idp, ReadIdpEntries(exchange));
  if (idp.exists()) return SetIdpValues(exchange, idp);
  return s3::MakeError({"XMinioAdminConfigIDPCfgNameDoesNotExist", 400},
                       idp.entry + " is not configured; use 'add'");
}

Body RemoveIdp(Exchange& exchange) {
  ASSIGN_OR_RETURN(const IdpEntries idp, ReadIdpEntries(exchange));
  if (!idp.exists()) return NoSuchIdp(idp);
  if (idp.variables.contains(idp.entry)) {
    return s3::MakeError({"XMinioAdminConfigEnvOverridden", 400},
                         idp.entry + " comes from environment variables; unset those");
  }
  exchange.body = idp.entry;
  return ResetConfig(exchange);
}

Body ListIdps(Exchange& exchange) {
  ASSIGN_OR_RETURN(IdpEntries idp, ReadIdpEntries(exchange));
  ASSIGN_OR_RETURN(const s3::config::Values arns, ReadRoleArns(exchange, idp));
  idp.effective.try_emplace(idp.entry);
  Value list = Value::array();
  for (const auto& [entry, values] : idp.effective) {
    list.push_back({{"type", idp.type},
                    {"name", s3::config::TargetOf(entry)},
                    {"enabled", s3::config::IsInUse(idp.effective, entry)}});
    if (arns.contains(entry)) list.back()["roleARN"] = arns.at(entry);
  }
  return TextOf(list);
}

Body DescribeIdp(Exchange& exchange) {
  ASSIGN_OR_RETURN(IdpEntries idp, ReadIdpEntries(exchange));
  const std::string name = s3::config::TargetOf(idp.entry);
  if (!idp.exists() && name != "_") return NoSuchIdp(idp);
  ASSIGN_OR_RETURN(const s3::config::Values arns, ReadRoleArns(exchange, idp));
  const char* const state = s3::config::IsInUse(idp.effective, idp.entry) ? "on" : "off";
  if (idp.exists()) idp.effective[idp.entry]["enable"] = state;
  Value info = Value::array();
  for (const auto& [key, value] : idp.effective[idp.entry]) {
    info.push_back({{"key", key},
                    {"value", value},
                    {"isCfg", true},
                    {"isEnv", idp.variables[idp.entry].contains(key)}});
  }
  if (arns.contains(idp.entry))
    info.push_back({{"key", "roleARN"}, {"value", arns.at(idp.entry)}, {"isCfg", false}});
  return TextOf({{"type", idp.type}, {"name", name}, {"info", info}});
}

Body CreateKmsKey(Exchange& exchange) {
  api::CreateKmsKeyRequest request;
  request.set_name(exchange.Parameter("key-id"));
  return NoBody(Recode(exchange.Do(request), absl::StatusCode::kAlreadyExists,
                       {"kms:KeyAlreadyExists", 409}));
}

Body ListKmsKeys(Exchange& exchange) {
  ASSIGN_OR_RETURN(const auto response, ReadKmsKeys(exchange));
  const std::string pattern = exchange.Parameter("pattern");
  Value keys = Value::array();
  for (const auto& key : response.keys()) {
    if (!absl::StartsWith(key.name(), absl::StripSuffix(pattern, "*"))) continue;
    keys.push_back(
        {{"name", key.name()}, {"createdAt", TimeText(key.created_unix_ms())}, {"createdBy", ""}});
  }
  return TextOf(keys);
}

Body DescribeKmsKey(Exchange& exchange) {
  ASSIGN_OR_RETURN(const auto response, ReadKmsKeys(exchange));
  std::string name = exchange.Parameter("key-id");
  if (name.empty()) name = DefaultKmsKey(response);
  std::string problem = name.empty() ? "this endpoint has no named key" : "the key does not exist";
  for (const auto& key : response.keys()) {
    if (key.name() == name) problem = key.problem();
  }
  Value status = {{"key-id", name}};
  if (!problem.empty()) status["encryption-error"] = problem;
  return TextOf(status);
}

Body DescribeKms(Exchange& exchange) {
  ASSIGN_OR_RETURN(const auto response, ReadKmsKeys(exchange));
  Value status = {{"name", "Ballast"}, {"default-key-id", DefaultKmsKey(response)}};
  bool online = true;
  for (const auto& key : response.keys()) {
    if (key.is_default() && key.source() == "vault") online = key.problem().empty();
  }
  status["endpoints"][std::string(exchange.host)] = online ? "online" : "offline";
  return TextOf(status);
}

}  // namespace ballast::admin::minio
