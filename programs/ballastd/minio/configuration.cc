// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/minio/configuration.h"

#include <atomic>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "catalog/config/integration_rules.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/cli/stop_signal.h"
#include "common/rpc/peers/shardctl_client.h"
#include "programs/ballastd/minio/root_key.h"
#include "programs/ballastd/start/key_wrapping.h"
#include "s3/config/config_watch.h"

namespace ballast::standalone {
namespace {

constexpr std::pair<const char*, const char*> kOverridingVariables[] = {
    {"--region", "MINIO_REGION"},
    {"--region", "MINIO_SITE_REGION"},
    {"--region", "MINIO_REGION_NAME"},
    {"--cors-origin", "MINIO_API_CORS_ALLOW_ORIGIN"},
    {"--requests-max", "MINIO_API_REQUESTS_MAX"},
    {"--requests-deadline", "MINIO_API_REQUESTS_DEADLINE"}};

std::atomic<bool> restart_requested = false;

// With exit code 0, requests in flight get their time as at any stop.
absl::Status RequestRestart(const std::vector<std::string>& arguments, KeyWrappingWatch& wrapping,
                            bool dry_run) {
  const absl::StatusOr<Options> next = ReadOptionsAgain(arguments);
  if (const absl::Status valid = next.ok() ? wrapping.CheckStartWith(*next) : next.status();
      !valid.ok()) {
    return absl::FailedPreconditionError(
        absl::StrCat("this machine would not start again: ", valid.message()));
  }
  if (dry_run || restart_requested.exchange(true)) return absl::OkStatus();
  LogWarning("ballastd.restart_requested");
  RequestStop(0);
  return absl::OkStatus();
}

// Those that describe records of the whole store.
Variables SharedVariables(const Variables& all) {
  Variables shared;
  if (all.contains(s3::config::kConsoleUrl)) shared.insert(*all.find(s3::config::kConsoleUrl));
  for (const auto& [entry, values] : s3::config::SettingsOfVariables(all)) {
    if (!s3::config::IsIntegration(entry) && !s3::config::IsEntryOf(entry, s3::config::kOpenId)) {
      continue;
    }
    for (const auto& [key, value] : values) shared[s3::config::VariableOf(entry, key)] = value;
  }
  return shared;
}

absl::Status DeclareVariables(Store& store, const Options& options, s3::config::Stored& stored) {
  const std::pair<std::string, Variables> own(store.NodeKey(),
                                              SharedVariables(options.minio_variables));
  if (absl::c_any_of(stored.declared, [&](const auto& one) { return one.first != own.first; })) {
    ASSIGN_OR_RETURN(const auto cluster, store.client().controller().Call<v1::ListNodesResponse>(
                                             v1::ListNodesRequest()));
    std::erase_if(stored.declared, [&](const auto& one) {
      return one.first != own.first && s3::HasLeftCluster(cluster, one.first);
    });
  }
  if (!absl::c_linear_search(stored.declared, own)) {
    std::erase_if(stored.declared, [&](const auto& one) { return one.first == own.first; });
    if (!own.second.empty()) stored.declared.push_back(own);
  }
  if (stored.authorities != options.authorities &&
      (!options.authorities.empty() || stored.authorities_node == own.first)) {
    stored.authorities = options.authorities;
    stored.authorities_node = own.first;
  }
  return absl::OkStatus();
}

// Returns notes.
absl::StatusOr<std::vector<std::string>> LoadConfiguration(Store& store, const Options& options,
                                                           s3::config::Process& process) {
  absl::Status status = s3::config::Change(
      store.client(), s3::config::IfUnreadable::kFail,
      [&](s3::config::Stored& stored) { return DeclareVariables(store, options, stored); });
  ASSIGN_OR_RETURN(process.at_start, s3::config::Read(store.client()));
  RETURN_IF_ERROR(status);
  if (process.at_start->generation == 0) return std::vector<std::string>();
  return s3::config::SyncTargets(store.client());
}

// SyncTargets reports the webhooks.
void NoteInvalidIntegrations(const s3::config::Settings& settings, Options& options) {
  for (const std::string& entry : s3::config::IntegrationsInUse(settings)) {
    if (s3::config::IsEntryOf(entry, s3::config::kEventWebhook)) continue;
    if (const absl::Status valid = s3::config::CheckService(settings, entry); !valid.ok())
      options.notes.push_back(absl::StrCat("NOT applied: ", valid.message()));
  }
}

void ApplyToNode(const s3::config::Settings& settings, Options& options,
                 s3::EndpointOptions& endpoint) {
  for (const std::string& problem :
       s3::config::ApplyStartSettings(settings, options.overriding_flags, endpoint)) {
    options.notes.push_back("NOT applied: " + problem);
  }
  options.s3.region = endpoint.region;
  if (const auto unused = s3::config::Classify(settings).not_carried; !unused.empty())
    options.notes.push_back("these stored settings have no effect: " + absl::StrJoin(unused, ", "));
  // SyncTargets has combined these with the variables.
  for (const auto& entry : settings) {
    if (!s3::config::IsEntryOf(entry.first, s3::config::kOpenId)) continue;
    std::erase_if(options.openid.providers, [&entry](const auto& provider) {
      return provider.name == s3::config::ProviderNameOf(entry.first) &&
             provider.service_accounts.empty();
    });
  }
}

}  // namespace

absl::Status ResolveMinioConfiguration(const CommandLine::Outcome& parsed,
                                       MinioVariables& variables, Options& options) {
  variables.Take(s3::config::kConsoleUrl);
  options.conversion.variables = variables.values();
  for (const auto& variable : variables.values()) {
    for (const auto& [entry, values] : s3::config::SettingsOfVariables({variable})) {
      if (!s3::config::SubsystemOf(entry)->address.empty()) variables.Take(variable.first);
    }
  }
  for (const std::string& refusal : s3::config::RefusalsOfVariables(variables.values()))
    options.notes.push_back("NOT applied: " + refusal);
  for (const char* name : {"MINIO_COMPRESSION_ENABLE", "MINIO_COMPRESS_ENABLE", "MINIO_COMPRESS"}) {
    const std::optional<bool> on = s3::config::ParseSwitch(variables.Peek(name));
    if (!on.has_value() || !options.store.compression.empty()) continue;
    variables.Take(name);
    options.store.compression = *on ? "on" : "off";
  }
  options.minio_variables = variables.values();
  for (const std::string& name : variables.IgnoredNames()) options.minio_variables.erase(name);
  for (const auto& [flag, name] : kOverridingVariables) {
    if (parsed.given.contains(flag) || options.minio_variables.contains(name))
      options.overriding_flags.insert(flag);
  }
  ASSIGN_OR_RETURN(options.minio_variables, s3::config::ReadVariableFiles(options.minio_variables));
  return absl::OkStatus();
}

absl::Status DeclareIntegrations(Store& store, const Options& options) {
  const s3::config::Settings own = s3::config::SettingsOfVariables(options.minio_variables);
  if (options.provision == nullptr && s3::config::IntegrationsInUse(own).empty())
    return absl::OkStatus();
  s3::config::Process process;
  const absl::Status status = store.RunStartStep(
      nullptr, [&] { return LoadConfiguration(store, options, process).status(); });
  return absl::IsCancelled(status) ? status : absl::OkStatus();
}

absl::Status ApplyStoredConfiguration(Store& store, Options& options,
                                      s3::EndpointOptions& endpoint) {
  const auto process = std::make_shared<s3::config::Process>();
  endpoint.process = process;
  process->variables = s3::config::SettingsOfVariables(options.minio_variables);
  process->restart = [arguments = options.arguments,
                      wrapping = std::make_shared<KeyWrappingWatch>(store.client(), options)](
                         bool dry_run) { return RequestRestart(arguments, *wrapping, dry_run); };
  process->set_root_access = [&store, user = options.conversion.root_user,
                              own = options.first_key.id](bool on) {
    return ApplyRootAccess(store.client(), {user, own, on, nullptr, "api root_access"}).status();
  };
  absl::Status status = store.RunStartStep(nullptr, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const auto notes, LoadConfiguration(store, options, *process));
    options.notes.insert(options.notes.end(), notes.begin(), notes.end());
    return absl::OkStatus();
  });
  const bool was_read = process->at_start.has_value();
  if (absl::IsCancelled(status) || (!was_read && !absl::IsDataLoss(status))) return status;
  if (!status.ok()) {
    options.notes.push_back(absl::StrCat(was_read ? "integrations and providers were NOT updated: "
                                                  : "the stored configuration was NOT applied: ",
                                         status.message()));
  }
  if (was_read) {
    NoteInvalidIntegrations(process->at_start->Effective(), options);
    ApplyToNode(process->at_start->settings, options, endpoint);
  } else if (!options.overriding_flags.contains("--cors-origin")) {
    endpoint.cors_origins.clear();  // the record may have restricted them
  }
  return absl::OkStatus();
}

bool IsRestartRequested() { return restart_requested; }

}  // namespace ballast::standalone
