// SPDX-License-Identifier: Apache-2.0
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"
#include "common/types/events.h"
#include "gateway/admin/minio/errors.h"
#include "gateway/admin/minio/handlers.h"
#include "gateway/s3/model/minio_config_text.h"
#include "protos/admin_config.pb.h"
#include "protos/admin_openid.pb.h"

// The routes idp-config/TYPE[/NAME], which are a view of the entries identity_ldap and identity_openid.

namespace ballast::admin::minio {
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

}  // namespace ballast::admin::minio
