// SPDX-License-Identifier: Apache-2.0
#include <string>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "gateway/admin/integrations/forms.h"
#include "gateway/admin/minio/errors.h"
#include "gateway/admin/minio/handlers.h"
#include "gateway/s3/model/minio_config.h"
#include "protos/admin_config.pb.h"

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
                         "Ballast implements only the action 'restart'; to stop a node, send it "
                         "SIGTERM, and to copy its disks while it runs, use 'ballast hold'");
  }
  api::RestartNodesRequest request;
  request.set_dry_run(exchange.Parameter("dry-run") == "true");
  RETURN_IF_ERROR(exchange.Call<api::RestartNodesResponse>(request).status());
  Value result = {{"action", "restart"}, {"dryRun", request.dry_run()}};
  result["results"][0]["host"] = std::string(exchange.host);
  return TextOf(result);
}

}  // namespace ballast::admin::minio
