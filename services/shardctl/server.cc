// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/server.h"

#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/memory/memory.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "common/env/files/device_id.h"
#include "common/metrics/log_metrics.h"
#include "common/metrics/samples.h"
#include "common/raft/log/member_log.h"
#include "common/raft/log/raft_log.h"
#include "common/raft/rpc/backup_service.h"
#include "common/raft/rpc/grpc_raft_transport.h"
#include "common/raft/rpc/membership_service.h"
#include "common/raft/stored_members.h"
#include "common/rpc/peers/controller_route.h"
#include "common/rpc/server/grpc_server.h"
#include "common/types/error.h"
#include "services/shardctl/control/watch_calls.h"
#include "services/shardctl/core/cluster_rules.h"
#include "services/shardctl/core/config_machine.h"
#include "services/shardctl/core/rotation_rules.h"
#include "services/shardctl/shardctl_service.h"

namespace ballast::shardctl {
namespace {

constexpr char kService[] = "shardctl";
constexpr absl::Duration kShutdownGrace = absl::Seconds(1);
constexpr absl::Duration kHandOverPatience = absl::Seconds(1);

std::unique_ptr<StateMachine> MakeOfflineMachine(const MemberIdentity& identity) {
  return std::make_unique<ConfigMachine>(identity.shard_count);
}

}  // namespace

absl::StatusOr<std::string> Format(FileSystem& fs, const Options& options) {
  MemberIdentity identity;
  identity.service = kService;
  identity.cluster_id = options.cluster_id.empty() ? MakeUuid() : options.cluster_id;
  identity.shard_count = options.shards;
  identity.node = NodeId(options.node_id);
  ASSIGN_OR_RETURN(identity.voters, ParseVoters(options.voters));
  if (options.join) {
    RETURN_IF_ERROR(MakeSpare(identity));
  }
  if (options.cluster_id.empty() &&
      (options.join || identity.voters.front().node != identity.node)) {
    return InvalidArgument(
        "--cluster-id is required: use the id that 'shardctl format' printed for the first voter");
  }
  RETURN_IF_ERROR(
      FormatMemberFolder(fs, options.folder, identity, [&](const std::string& log_folder) {
        return RaftLog::Format(fs, LogOptionsOf(identity, log_folder));
      }));
  return identity.cluster_id;
}

absl::Status Grow(FileSystem& fs, const Options& options) {
  return GrowMember(fs, options.folder, kService, options.voters, MakeOfflineMachine);
}

absl::Status Recover(FileSystem& fs, const Options& options) {
  return RecoverMember(fs, options.folder, kService, options.advertise, MakeOfflineMachine,
                       WithSkippedGroupIds);
}

absl::Status ReadStoredCluster(FileSystem& fs, const Options& options,
                               v1::ListNodesResponse& cluster, v1::QueryResponse& shards,
                               std::string& authorities) {
  ASSIGN_OR_RETURN(const MemberIdentity identity, ReadMemberIdentity(fs, options.folder));
  ConfigMachine machine(identity.shard_count);
  RETURN_IF_ERROR(
      RaftLog::ReadState(fs, LogOptionsOf(identity, JoinPath(options.folder, "log")), machine));
  for (const auto& node : machine.cluster().nodes()) *cluster.add_nodes() = ToWire(node);
  authorities = TrustedAuthorities(machine.cluster());
  *cluster.mutable_layout() = ToWire(machine.cluster().layout());
  if (const ShardConfig* const config = machine.FindConfig(machine.current_version())) {
    *shards.mutable_configuration() = config->ToProto();
  }
  return absl::OkStatus();
}

struct Server::State {
  State(FileSystem& fs, const Options& options, std::unique_ptr<MemberFolder> folder)
      : folder_(std::move(folder)),
        executor_(MakeThreadExecutor(kService)),
        disk_(MakeThreadExecutor("shardctl-disk")),
        snapshots_(MakeThreadExecutor("shardctl-images")),
        machine_(identity().shard_count),
        watches_(*executor_, machine_),
        pool_watches_(*executor_, machine_),
        watched_(machine_, watches_, pool_watches_),
        calls_(*executor_,
               {kService, identity().cluster_id, identity().Addresses(), identity().node,
                DeviceIdOfDirectory(fs, folder_->log_folder())},
               MakeHooks()),
        service_(MakeShardctlService(calls_, machine_, watches_, options.security)),
        pools_(MakePoolService(calls_, machine_, pool_watches_)),
        backup_(*executor_, identity(), machine_),
        membership_(*executor_, identity()),
        cluster_(MakeClusterService(calls_, machine_, options.security,
                                    [this] { return membership_.members(); })),
        transport_(
            std::make_unique<GrpcRaftTransport>(TransportOptionsOf(identity()), *executor_)) {}

  LogCalls::Hooks MakeHooks() {
    const auto fail_polls = [this](const absl::Status& status) {
      watches_.FailAll(status);
      pool_watches_.FailAll(status);
    };
    const auto check_caller = [this](const Caller& caller) {
      return caller.role == Role::kNode ? CheckNodeIsKnown(machine_.cluster(), caller.principal_id)
                                        : absl::OkStatus();
    };
    return {fail_polls, [this] { return Controllers(); }, check_caller};
  }

  ~State() {
    metrics_.reset();
    if (log_ != nullptr) {
      HandOver(*executor_, *log_, kHandOverPatience);
    }
    RunAndWait(*executor_, [this] {
      calls_.Detach();
      backup_.Attach(nullptr);
      membership_.Attach(nullptr);
      log_.reset();
    });
    if (port_ != nullptr) {
      port_->Shutdown(kShutdownGrace);
    }
    transport_.reset();
    disk_.reset();
    snapshots_.reset();
    executor_.reset();
  }

  const MemberIdentity& identity() const { return folder_->identity(); }

  absl::Status OpenLog(FileSystem& fs, const Options& own,
                       std::function<void(const absl::Status&)> on_failure) {
    RaftLogOptions options = LogOptionsOf(identity(), folder_->log_folder());
    SetElectionTimeout(options, own.election_timeout);
    options.advertise = own.advertise;
    options.on_failure = std::move(on_failure);
    options.has_room_at = HasRoomAt;
    options.on_room = [this](bool has_room) { port_->SetHasRoom(has_room); };
    ASSIGN_OR_RETURN(log_, RaftLog::Open(std::move(options), RealClock(), *executor_, *disk_,
                                         *snapshots_, fs, *transport_, watched_));
    RunAndWait(*executor_, [this] {
      calls_.Attach(*log_);
      backup_.Attach(log_.get());
      membership_.Attach(log_.get(), [this](const auto& members) { OnMembers(members); });
    });
    metrics_.emplace(kService, *executor_, [this](metrics::Samples& out) { CollectMetrics(out); });
    return absl::OkStatus();
  }

  // Only the leader's log is sure to be current.
  std::vector<std::string> Controllers() const {
    const v1::GetMembersResponse group = membership_.members();
    if (!group.is_leader()) return KnownControllers(identity().cluster_id);
    std::vector<std::string> addresses;
    for (const bool voters : {true, false}) {
      for (const v1::GroupMember& member : group.members()) {
        if (member.voter() == voters) addresses.push_back(member.address());
      }
    }
    return addresses;
  }

  // Without a leader this log may be stale, so it does not replace a list from another source.
  void OnMembers(const v1::GetMembersResponse& members) {
    const Membership& current = *log_->membership();
    std::vector<std::string> addresses = current.Addresses();
    if (addresses == remembered_ || !current.Has(identity().node) ||
        (members.leader_address().empty() && !KnownControllers(identity().cluster_id).empty())) {
      return;
    }
    remembered_ = std::move(addresses);
    RememberControllers(identity().cluster_id, remembered_);
  }

  void CollectMetrics(metrics::Samples& samples) const {
    samples.Gauge("ballast_shardctl_config_version", "The latest shard configuration applied here.",
                  machine_.current_version().value());
    metrics::CollectLogMetrics(*log_, identity(), samples);
  }

  const std::unique_ptr<MemberFolder> folder_;
  std::unique_ptr<Executor> executor_;  // of the log and all that stands on it
  std::unique_ptr<Executor> disk_;
  std::unique_ptr<Executor> snapshots_;
  ConfigMachine machine_;
  WatchCalls watches_;
  PoolWatches pool_watches_;
  WatchedMachine watched_;
  LogCalls calls_;
  const std::unique_ptr<grpc::Service> service_;
  const std::unique_ptr<grpc::Service> pools_;
  BackupService backup_;
  MembershipService membership_;
  const std::unique_ptr<grpc::Service> cluster_;
  std::unique_ptr<GrpcRaftTransport> transport_;
  std::unique_ptr<GrpcServer> port_;
  std::unique_ptr<RaftLog> log_;         // used on the executor
  std::vector<std::string> remembered_;  // likewise; the last list given to RememberControllers
  std::optional<metrics::Source> metrics_;
};

absl::StatusOr<std::unique_ptr<Server>> Server::Start(
    FileSystem& fs, const Options& options, std::function<void(const absl::Status&)> on_failure) {
  ASSIGN_OR_RETURN(auto folder, MemberFolder::Open(fs, options.folder, kService));
  ASSIGN_OR_RETURN(const std::string address,
                   OwnAddressOf(fs, options.folder, folder->identity(), options.advertise));
  auto server = std::make_unique<State>(fs, options, std::move(folder));
  std::vector<grpc::Service*> services = options.node_services;
  services.insert(services.end(),
                  {server->service_.get(), server->pools_.get(), &server->backup_,
                   &server->membership_, server->cluster_.get(), server->transport_->service()});
  ASSIGN_OR_RETURN(server->port_,
                   GrpcServer::Start(options.listen.empty() ? address : options.listen, services));
  RETURN_IF_ERROR(server->OpenLog(fs, options, std::move(on_failure)));
  return absl::WrapUnique(new Server(std::move(server)));
}

Server::Server(std::unique_ptr<State> state) : state_(std::move(state)) {}
Server::~Server() = default;

const std::string& Server::address() const { return state_->port_->address(); }
const std::string& Server::token() const { return state_->port_->token(); }
const MemberIdentity& Server::identity() const { return state_->identity(); }
v1::GetMembersResponse Server::members() const { return state_->membership_.members(); }

bool Server::LogIsBehind(const v1::GetTrustResponse& trust) const {
  const v1::GetMembersResponse group = members();
  const bool is_member = absl::c_any_of(group.members(), [&](const v1::GroupMember& member) {
    return member.node_id() == group.node_id() &&
           absl::c_linear_search(trust.controllers(), member.address());
  });
  if (!is_member) return false;
  bool behind = false;
  RunAndWait(*state_->executor_,
             [&] { behind = IsAheadOfRecord(trust.rotation(), state_->machine_.cluster()); });
  return behind;
}

void Server::Introduce(NodeId member, const std::string& address) {
  RunAndWait(*state_->executor_, [&] { state_->transport_->Introduce(member, address); });
}

void Server::TransferLeadership(NodeId to) const {
  state_->executor_->Post([state = state_.get(), to] { state->log_->TransferLeadership(to); });
}

}  // namespace ballast::shardctl
