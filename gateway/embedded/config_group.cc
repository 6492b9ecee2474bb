// SPDX-License-Identifier: Apache-2.0
#include "gateway/embedded/config_group.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/master/grpc_master_api.h"
#include "client/public/cancellation.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/rpc/retry_policy.h"
#include "common/types/error.h"
#include "common/types/limits.h"

namespace ballast::gateway {
namespace {

constexpr uint32_t kNode = 1;
constexpr char kAnyPort[] = "127.0.0.1:0";
constexpr char kLoneVoter[] = "1=127.0.0.1:1";  // see embedded_backend.cc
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
  group->control_ = std::make_unique<ShardctlClient>(
      ShardctlClientOptions{.addresses = {control}, .backoff_min = absl::Milliseconds(1)});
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
  Backoff backoff(kPauseMin, kPauseMax);
  while (true) {
    const auto status = Status();
    if (status.ok() && status->config_version() >= wanted_.value()) {
      return absl::OkStatus();
    }
    if (pacer.Now() >= end) {
      return absl::UnavailableError("the group has not applied the configuration in time");
    }
    pacer.Wait(backoff.Next(), nullptr);
  }
}

absl::StatusOr<v1::GetGroupStatusResponse> ConfigGroup::Status() {
  v1::GetGroupStatusResponse response;
  RETURN_IF_ERROR(api_->Call(master_->address(), client::CallContext(), v1::GetGroupStatusRequest(),
                             &response));
  return response;
}

namespace {

constexpr uint64_t kRegistryVersion = 1;
constexpr absl::Duration kWaitMax = absl::Seconds(30);
// So many configurations fit one message, however many shards they have.
constexpr int kConfigurationsPerAnswer = 16;

absl::Status Stopping() {
  return NotReadyError("the controller is stopping", absl::Milliseconds(100));
}

// Groups without chunk servers: only the settings for small values matter.
v1::Registry EmptyRegistry() {
  v1::Registry registry;
  registry.set_version(kRegistryVersion);
  v1::Settings& settings = *registry.mutable_settings();
  settings.set_default_replicas(1);
  settings.set_min_replicas(1);
  settings.set_inline_bytes(kInlineBytesMax);
  settings.set_heartbeat_interval_ms(5000);
  settings.set_draft_expiry_ms(3'600'000);
  settings.set_grace_ms(600'000);
  settings.set_session_idle_ms(3'600'000);
  return registry;
}

}  // namespace

// --- RPCs ----------------------------------------------------------------------------------------

template <typename Handle>
grpc::ServerUnaryReactor* GroupController::Run(grpc::CallbackServerContext* context,
                                               Handle handle) {
  const absl::Status allowed = CheckClusterId(*context, cluster_id_);
  if (!allowed.ok()) {
    return FinishNow(context, allowed);
  }
  grpc::ServerUnaryReactor* const reactor = context->DefaultReactor();
  executor_->Post(
      [handle = std::move(handle), answer = UnaryAnswer(reactor, Stopping())]() mutable {
        handle(std::move(answer));
      });
  return reactor;
}

class GroupController::Control final : public v1::ShardControl::CallbackService {
 public:
  explicit Control(GroupController& owner) : owner_(owner) {}

  grpc::ServerUnaryReactor* GetCluster(grpc::CallbackServerContext* context,
                                       const v1::GetClusterRequest*,
                                       v1::GetClusterResponse* response) override {
    response->set_cluster_id(owner_.cluster_id_);
    response->set_shard_count(owner_.shard_count_);
    return FinishNow(context, absl::OkStatus());
  }

  grpc::ServerUnaryReactor* Watch(grpc::CallbackServerContext* context,
                                  const v1::WatchRequest* request,
                                  v1::WatchResponse* response) override {
    return owner_.Run(context, [this, request, response](UnaryAnswer answer) {
      owner_.OnWatch({*request, response, std::move(answer)});
    });
  }

  grpc::ServerUnaryReactor* Query(grpc::CallbackServerContext* context,
                                  const v1::QueryRequest* request,
                                  v1::QueryResponse* response) override {
    return owner_.Run(context, [this, request, response](UnaryAnswer answer) {
      const ShardOwners& owners = owner_.owners_;
      if (request->version() > owners.version().value()) {
        answer.Finish(MakeError(v1::REASON_UNKNOWN_VERSION, "there is no such configuration yet"));
        return;
      }
      if (owners.version().value() > 0) {
        *response->mutable_configuration() = owners.At(
            request->version() == 0 ? owners.version() : ConfigVersion(request->version()), {});
      }
      for (const v1::MovingShard& moving : owners.Moving()) {
        *response->add_moving() = moving;
      }
      answer.Finish(absl::OkStatus());
    });
  }

  grpc::ServerUnaryReactor* FinishMigrations(grpc::CallbackServerContext* context,
                                             const v1::FinishMigrationsRequest* request,
                                             v1::FinishMigrationsResponse*) override {
    return owner_.Run(context, [this, request](UnaryAnswer answer) {
      owner_.owners_.Finish(*request);
      answer.Finish(absl::OkStatus());
    });
  }

 private:
  GroupController& owner_;
};

class GroupController::Groups final : public v1::NodeGroups::CallbackService {
 public:
  explicit Groups(GroupController& owner) : owner_(owner) {}

  grpc::ServerUnaryReactor* EnterGroup(grpc::CallbackServerContext* context,
                                       const v1::EnterGroupRequest* request,
                                       v1::EnterGroupResponse* response) override {
    return owner_.Run(context, [this, request, response](UnaryAnswer answer) {
      const auto group = owner_.owners_.Enter(request->node());
      response->set_group_id(group.ok() ? group->value() : 0);
      answer.Finish(group.status());
    });
  }

  grpc::ServerUnaryReactor* SetGroupShards(grpc::CallbackServerContext* context,
                                           const v1::SetGroupShardsRequest* request,
                                           v1::SetGroupShardsResponse* response) override {
    return owner_.Run(context, [this, request, response](UnaryAnswer answer) {
      const ConfigVersion before = owner_.owners_.version();
      const auto version = owner_.owners_.Set(*request);
      response->set_config_version(version.ok() ? version->value() : 0);
      answer.Finish(version.status());
      if (owner_.owners_.version() != before) {
        owner_.AnswerAll();
      }
    });
  }

 private:
  GroupController& owner_;
};

// --- start and stop ------------------------------------------------------------------------------

GroupController::GroupController(uint32_t shard_count)
    : cluster_id_(MakeUuid()),
      shard_count_(shard_count),
      owners_(shard_count),
      control_(std::make_unique<Control>(*this)),
      groups_(std::make_unique<Groups>(*this)),
      executor_(MakeThreadExecutor("group-control")) {}

absl::StatusOr<std::unique_ptr<GroupController>> GroupController::Start(const std::string& address,
                                                                        uint32_t shard_count) {
  auto controller = std::unique_ptr<GroupController>(new GroupController(shard_count));
  ASSIGN_OR_RETURN(controller->port_, GrpcServer::Start(address, {controller->control_.get(),
                                                                  controller->groups_.get()}));
  return controller;
}

GroupController::~GroupController() {
  RunAndWait(*executor_, [this] {
    stopping_ = true;
    waiting_.clear();
  });
  if (port_ != nullptr) {
    port_->Shutdown(absl::ZeroDuration());
  }
  StopExecutor(executor_);
}

// --- who waits for configurations ----------------------------------------------------------------

void GroupController::OnWatch(WatchCall call) {
  if (stopping_) {
    return;
  }
  const bool news = owners_.version().value() > call.request.after_config_version() ||
                    call.request.registry_version() != kRegistryVersion;
  const absl::Duration wait = absl::Milliseconds(call.request.wait_ms());
  const uint64_t id = ++last_call_id_;
  waiting_.emplace(id, std::move(call));
  if (news) {
    Answer(id);
  } else {
    executor_->RunAfter(std::min(wait, kWaitMax), [this, id] { Answer(id); });
  }
}

void GroupController::Answer(uint64_t call_id) {
  const auto waiting = waiting_.extract(call_id);
  if (waiting.empty()) return;
  WatchCall& call = waiting.mapped();
  call.response->set_config_version(owners_.version().value());
  for (ConfigVersion next = ConfigVersion(call.request.after_config_version()).Next();
       next <= owners_.version() && call.response->configurations_size() < kConfigurationsPerAnswer;
       next = next.Next()) {
    *call.response->add_configurations() = owners_.At(next, GroupId(call.request.group_id()));
  }
  if (call.request.registry_version() != kRegistryVersion) {
    *call.response->mutable_registry() = EmptyRegistry();
  }
  call.answer.Finish(absl::OkStatus());
}

void GroupController::AnswerAll() {
  while (!waiting_.empty()) {
    Answer(waiting_.begin()->first);
  }
}

}  // namespace ballast::gateway
