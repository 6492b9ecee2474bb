// SPDX-License-Identifier: Apache-2.0
#include "gateway/json/embedded/config_group.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/master/grpc_master_api.h"
#include "client/public/cancellation.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/types/limits.h"

namespace ballast::gateway {
namespace {

constexpr uint32_t kNode = 1;
constexpr char kAnyPort[] = "127.0.0.1:0";
constexpr char kLoneVoter[] = "1=127.0.0.1:1";  // see embedded_cluster.cc
constexpr absl::Duration kApplyTimeout = absl::Seconds(10);
constexpr absl::Duration kPauseMin = absl::Microseconds(200);
constexpr absl::Duration kPauseMax = absl::Milliseconds(10);

}  // namespace

absl::StatusOr<std::unique_ptr<ConfigGroup>> ConfigGroup::Start(FileSystem& fs,
                                                                const ConfigGroupOptions& options) {
  auto group = std::unique_ptr<ConfigGroup>(new ConfigGroup());
  std::string control = absl::StrCat("127.0.0.1:", options.port);
  auto controller = GroupController::Start(control, kShardsMax);
  if (controller.ok()) {
    group->controller_ = *std::move(controller);
    control = group->controller_->address();
  } else if (options.port == 0) {
    return controller.status();
  }
  ShardctlClientOptions calls;
  calls.addresses = {control};
  calls.backoff_min = absl::Milliseconds(1);
  group->control_ = std::make_unique<ShardctlClient>(std::move(calls));
  v1::EnterGroupRequest enter;
  enter.set_node(options.node);
  ASSIGN_OR_RETURN(const v1::EnterGroupResponse entered,
                   group->control_->Call<v1::EnterGroupResponse>(enter));

  master::Options master;
  master.folder = options.folder;
  master.cluster_id = group->control_->cluster_id();
  master.shards = kShardsMax;
  master.group = entered.group_id();
  master.node_id = kNode;
  master.voters = {kLoneVoter};
  master.listen = kAnyPort;
  master.shardctl = {control};
  master.exports_metrics = false;  // the embedded cluster's master does
  RETURN_IF_ERROR(master::Format(fs, master));
  ASSIGN_OR_RETURN(
      group->master_, master::Server::Start(fs, master, [](const absl::Status& status) {
        LogError("gateway.config_group_failed", {{"error", std::string(status.message())}});
      }));
  group->api_ = client::MakeGrpcMasterApi(master.cluster_id);
  return group;
}

absl::Status ConfigGroup::Set(const GroupConfiguration& config) {
  return Apply(history_.JudgeSet(config.version, config.shards), config);
}

absl::StatusOr<UpdateOutcome> ConfigGroup::Update(const GroupConfiguration& config) {
  const ConfigHistory::Verdict verdict = history_.JudgeUpdate(config.version, config.shards);
  if (verdict != ConfigHistory::Verdict::kRefuse) {
    RETURN_IF_ERROR(Apply(verdict, config));
  }
  return UpdateOutcome{.applied = verdict != ConfigHistory::Verdict::kRefuse,
                       .current_version = history_.version()};
}

absl::Status ConfigGroup::Apply(ConfigHistory::Verdict verdict, const GroupConfiguration& config) {
  if (verdict == ConfigHistory::Verdict::kChange) {
    v1::SetGroupShardsRequest next;
    next.mutable_group()->set_group_id(master_->identity().group.value());
    v1::MasterAddress& member = *next.mutable_group()->add_masters();
    member.set_node_id(kNode);
    member.set_address(master_->address());
    next.mutable_shards()->Add(config.shards.begin(), config.shards.end());
    ASSIGN_OR_RETURN(const v1::SetGroupShardsResponse made,
                     control_->Call<v1::SetGroupShardsResponse>(next));
    // The group will apply it, even if WaitApplied gives up.
    wanted_ = ConfigVersion(made.config_version());
    history_.Record(config.version, config.shards);
  }
  return WaitApplied();
}

absl::Status ConfigGroup::WaitApplied() {
  client::Pacer& pacer = client::RealPacer();
  const SteadyTime end = pacer.Now() + kApplyTimeout;
  absl::Duration pause = kPauseMin;
  while (true) {
    const auto status = Status();
    if (status.ok() && status->config_version() >= wanted_.value()) {
      return absl::OkStatus();
    }
    if (pacer.Now() >= end) {
      return absl::UnavailableError("the group has not applied the configuration in time");
    }
    pacer.Wait(pause, nullptr);
    pause = std::min(pause * 2, kPauseMax);
  }
}

absl::StatusOr<v1::GetGroupStatusResponse> ConfigGroup::Status() {
  v1::GetGroupStatusResponse response;
  RETURN_IF_ERROR(api_->Call(master_->address(), client::CallContext(), v1::GetGroupStatusRequest(),
                             &response));
  return response;
}

}  // namespace ballast::gateway
