// SPDX-License-Identifier: Apache-2.0
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/admin/compression.h"
#include "client/admin/records.h"
#include "common/base/printable.h"
#include "common/base/uuid.h"
#include "common/types/error.h"
#include "gateway/admin/integrations/config_change.h"
#include "gateway/admin/methods/all_nodes.h"
#include "gateway/admin/methods/call.h"
#include "gateway/s3/config_effects.h"
#include "gateway/s3/config_watch.h"
#include "gateway/s3/model/minio_config_text.h"
#include "gateway/s3/recent_log.h"
#include "protos/admin_config.pb.h"

namespace ballast::admin {
namespace {

constexpr absl::Duration kLogPoll = absl::Milliseconds(200);
constexpr int kLogPollsPerKeepalive = 10;

const config::Process& ProcessOf(const Call& call) {
  static const auto* const kNone = new config::Process;
  return call.configuration == nullptr ? *kNone : call.configuration->process();
}

// The two settings that other records hold.
absl::StatusOr<config::Settings> ReadStoreSwitches(Call& call) {
  config::Settings settings;
  ASSIGN_OR_RETURN(const v1::WatchResponse known,
                   call.client.controller().Watch(v1::WatchRequest()));
  if (known.registry().settings().compression() == v1::COMPRESSION_ON)
    settings["compression"]["enable"] = "on";
  const auto root = client::Records(call.client, "start").Read("root_access");
  if (absl::IsNotFound(root.status())) return settings;
  if (!client::IsUnreadableRecord(root.status())) RETURN_IF_ERROR(root.status());
  const auto record = nlohmann::json::parse(root.ok() ? root->text : "", nullptr, false);
  if (record.contains("state") && record["state"] != "on") settings["api"]["root_access"] = "off";
  return settings;
}

bool IsSwitchedOn(const config::Settings& settings, const char* entry, const char* key) {
  return config::ParseSwitch(config::ValueOf(settings, entry, key)).value_or(false);
}

absl::StatusOr<api::ShowConfigResponse> ShowConfig(Call& call,
                                                   const api::ShowConfigRequest& request) {
  ASSIGN_OR_RETURN(const config::Stored stored, config::Read(call.client));
  ASSIGN_OR_RETURN(const config::Settings switches, ReadStoreSwitches(call));
  const config::Settings variables = VariablesOf(call, stored);
  const std::string subsystem = request.entry().substr(0, request.entry().find(':'));
  for (const auto& entry : config::Overlay(stored.settings, variables)) {
    if (subsystem.empty() || config::IsEntryOf(entry.first, subsystem))
      RETURN_IF_ERROR(CheckEntryAction(call, entry.first));
  }
  api::ShowConfigResponse response;
  ASSIGN_OR_RETURN(*response.mutable_text(),
                   config::FormatLines(config::Overlay(stored.settings, switches), variables,
                                       request.entry(), request.with_secrets()));
  return response;
}

absl::Status CheckRootAccessChange(const Call& call, bool on) {
  RETURN_IF_ERROR(CheckConfigAction(call, "api root_access", "admin:ConfigureRootAccess"));
  const config::Process& process = ProcessOf(call);
  if (process.set_root_access == nullptr)
    return absl::FailedPreconditionError("change root_access at the S3 port of a ballastd");
  config::Settings variables = process.variables;
  if (config::ParseSwitch(variables["api"]["root_access"]).value_or(on) == on)
    return absl::OkStatus();
  return absl::FailedPreconditionError("MINIO_API_ROOT_ACCESS takes precedence over root_access");
}

// An import only warns of a failed test, since it may restore a store before its services. Scripts set
// webhooks before they start the receivers, so those are not tested.
absl::StatusOr<api::ChangeConfigResponse> CheckLinesChange(Call& call,
                                                           const api::ChangeConfigRequest& request,
                                                           const config::Settings& before,
                                                           const config::Stored& after) {
  const config::Settings given =
      config::SetLines({}, request.all_lines() + request.set_lines()).value_or(config::Settings());
  ASSIGN_OR_RETURN(auto response, CheckConfigChange(call, before, after, given));
  for (const std::string& entry : response.changed()) {
    if (!config::IsIntegration(entry) || config::IsEntryOf(entry, config::kEventWebhook) ||
        !after.settings.contains(entry) || !config::IsInUse(after.Effective(), entry)) {
      continue;
    }
    const absl::Status probed = ProbeEntry(call, after, entry, /*dry_run=*/false).status();
    if (probed.ok()) continue;
    if (!request.has_all_lines()) return FailedConnectionTest(entry, probed);
    response.add_warnings(std::string(FailedConnectionTest(entry, probed).message()));
  }
  RETURN_IF_ERROR(CheckKeysStayReadable(call, before, after));
  for (const std::string& line : config::Classify(after.settings).not_carried)
    response.add_warnings("without effect: " + line);
  return response;
}

absl::StatusOr<api::ChangeConfigResponse> ChangeConfig(Call& call,
                                                       const api::ChangeConfigRequest& request) {
  ASSIGN_OR_RETURN(const config::Settings switches, ReadStoreSwitches(call));
  const bool replaces = request.has_all_lines();
  if (replaces && !config::Read(call.client).ok()) {  // it may remove any entry
    for (const config::Subsystem& row : config::Subsystems())
      RETURN_IF_ERROR(CheckEntryAction(call, std::string(row.name)));
  }
  const std::string& lines = replaces ? request.all_lines() : request.set_lines();
  api::ChangeConfigResponse response;
  bool compresses = false;
  bool root = true;
  bool changes_root = false;
  const auto change = [&](config::Stored& stored) -> absl::Status {
    const config::Settings before = config::Overlay(stored.settings, switches);
    ASSIGN_OR_RETURN(stored.settings, request.has_reset_lines()
                                          ? config::ResetLines(before, request.reset_lines())
                                          : config::SetLines(replaces ? switches : before, lines));
    ASSIGN_OR_RETURN(response, CheckLinesChange(call, request, before, stored));
    compresses = IsSwitchedOn(stored.settings, "compression", "enable");
    root = IsSwitchedOn(stored.settings, "api", "root_access");
    // A repeated "off" completes an interrupted one, and undoes `ballast key enable`.
    changes_root = root != IsSwitchedOn(switches, "api", "root_access") ||
                   (!root && absl::StrContains(request.set_lines(), "root_access="));
    return changes_root ? CheckRootAccessChange(call, root) : absl::OkStatus();
  };
  using enum config::IfUnreadable;
  RETURN_IF_ERROR(config::Change(call.client, replaces ? kReplace : kFail, change));
  RETURN_IF_ERROR(PublishConfigChange(call, response));
  if (compresses != IsSwitchedOn(switches, "compression", "enable"))
    RETURN_IF_ERROR(client::SetCompression(call.client, compresses));
  if (changes_root) RETURN_IF_ERROR(ProcessOf(call).set_root_access(root));
  return response;
}

absl::StatusOr<api::RestartNodesResponse> RestartNodes(Call& call,
                                                       const api::RestartNodesRequest& request) {
  if (ProcessOf(call).restart == nullptr) {
    return absl::FailedPreconditionError(
        "only ballastd restarts itself; restart this program with its service manager");
  }
  RETURN_IF_ERROR(ProcessOf(call).restart(/*dry_run=*/true));
  if (request.dry_run()) return api::RestartNodesResponse();
  RETURN_IF_ERROR(
      config::Change(call.client, config::IfUnreadable::kFail, [](config::Stored& stored) {
        stored.restart_id = absl::StrCat(MakeSeed());
        return absl::OkStatus();
      }));
  // A stop waits for HTTP responses. A gRPC caller gets its response before the next poll.
  if (!call.grant.role.has_value()) RETURN_IF_ERROR(ProcessOf(call).restart(/*dry_run=*/false));
  return api::RestartNodesResponse();
}

absl::Status FollowLog(Call& call, const api::FollowLogRequest& request,
                       Stream<api::FollowLogResponse> stream) {
  if (request.all_nodes()) return FollowAllNodes(call, request, stream);
  uint64_t position = 0;
  for (uint64_t polls = 0; polls == 0 || !call.cancel.WaitFor(kLogPoll); ++polls) {
    std::vector<s3::RecentLine> lines = s3::ReadRecentLog(position);
    if (polls == 0 && request.last() != 0 && lines.size() > request.last())
      lines.erase(lines.begin(), lines.end() - request.last());
    for (const s3::RecentLine& line : lines) {
      api::FollowLogResponse response;
      response.set_time(PrintableText(line.time));
      response.set_level(line.level == 'E' ? "ERROR" : line.level == 'W' ? "WARNING" : "INFO");
      response.set_text(PrintableText(line.text));
      response.set_cluster_id(call.cluster_id());
      RETURN_IF_ERROR(stream(response));
    }
    if (polls % kLogPollsPerKeepalive == 0) RETURN_IF_ERROR(stream(api::FollowLogResponse()));
  }
  return absl::CancelledError("the call was cancelled");
}

}  // namespace

void AddConfigMethods(Handlers& handlers) {
  handlers.Add(ShowConfig);
  handlers.Add(ChangeConfig);
  handlers.Add(RestartNodes);
  handlers.Add(FollowLog);
}

}  // namespace ballast::admin
