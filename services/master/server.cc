// SPDX-License-Identifier: Apache-2.0
#include "services/master/server.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "absl/memory/memory.h"
#include "absl/strings/match.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "common/env/files/device_id.h"
#include "common/env/memory_budget.h"
#include "common/metrics/log_metrics.h"
#include "common/metrics/samples.h"
#include "common/raft/log/member_log.h"
#include "common/raft/log/raft_log.h"
#include "common/raft/rpc/backup_service.h"
#include "common/raft/rpc/grpc_raft_transport.h"
#include "common/raft/rpc/membership_service.h"
#include "common/raft/stored_members.h"
#include "common/rpc/peers/shardctl_watcher.h"
#include "common/rpc/server/grpc_server.h"
#include "common/rpc/server/own_address.h"
#include "common/store/rocks_store.h"
#include "common/types/error.h"
#include "common/types/migrations.h"
#include "services/master/group_publisher.h"
#include "services/master/leader/member.h"
#include "services/master/leader_metrics.h"
#include "services/master/metadata/database/database_salvage.h"
#include "services/master/metadata/database/object_database.h"
#include "services/master/metadata/master_machine.h"
#include "services/master/metadata/shard/shard_rebase.h"
#include "services/master/migrations/reserved_values.h"
#include "services/master/rpc/master_service.h"
#include "services/master/rpc/peer_services.h"

namespace ballast::master {
namespace {

constexpr char kService[] = "master";
constexpr absl::Duration kShutdownGrace = absl::Seconds(1);
constexpr absl::Duration kHandOverPatience = absl::Seconds(1);
constexpr int kReadThreads = 8;
constexpr absl::Duration kHeirTimeout = absl::Seconds(1);
constexpr absl::Duration kHandOverTime = absl::Seconds(5);
constexpr absl::Duration kHandOverInterval = absl::Seconds(30);
constexpr absl::Duration kSweepPause = absl::Milliseconds(5);
constexpr absl::Duration kSweepCheck = absl::Seconds(1);

uint64_t CacheBytesOf(const Options& options) {
  return options.cache_bytes != 0 ? options.cache_bytes
                                  : ProcessMemoryBudget().metadata_cache_bytes;
}

store::StoreOpener DatabaseOpener(uint64_t cache_bytes, store::RunOfKey run_of) {
  return [open = store::RocksOpener(cache_bytes, run_of, kSpacerKeys)](const auto& directory,
                                                                       absl::string_view catalog) {
    absl::StatusOr<std::shared_ptr<store::OrderedStore>> opened = open(directory, catalog);
    if (const size_t added = opened.ok() ? DuplicateReservedValues(**opened) : 0; added > 0) {
      LogMigrationFinished(MigrationId::kDuplicateReservedValues, absl::StrCat(added, " records"));
    }
    return opened;
  };
}

std::unique_ptr<StateMachine> MakeOfflineMachine(const MemberIdentity& identity) {
  return std::make_unique<MasterMachine>(
      identity.group, identity.shard_count,
      DatabaseOpener(ProcessMemoryBudget().metadata_cache_bytes, nullptr));
}

}  // namespace

absl::Status ValidateCacheBytes(uint64_t bytes) {
  return bytes == 0 || bytes >= kCacheBytesMin
             ? absl::OkStatus()
             : InvalidArgument("--cache-bytes must be at least 8MiB");
}

absl::Status Format(FileSystem& fs, const Options& options) {
  MemberIdentity identity;
  identity.service = kService;
  identity.cluster_id = options.cluster_id;
  identity.shard_count = options.shards;
  identity.group = GroupId(options.group);
  identity.node = NodeId(options.node_id);
  if (options.group == 0) {
    return InvalidArgument("group numbers start at 1");
  }
  ASSIGN_OR_RETURN(identity.voters, ParseVoters(options.voters));
  if (options.join) {
    RETURN_IF_ERROR(MakeSpare(identity));
  }
  return FormatMemberFolder(fs, options.folder, identity, [&](const std::string& log_folder) {
    return RaftLog::Format(fs, LogOptionsOf(identity, log_folder));
  });
}

absl::Status Grow(FileSystem& fs, const Options& options) {
  return GrowMember(fs, options.folder, kService, options.voters, MakeOfflineMachine);
}

absl::Status Recover(FileSystem& fs, const Options& options) {
  uint32_t shard_count = 0;
  const auto make_machine = [&](const MemberIdentity& identity) {
    shard_count = identity.shard_count;
    return MakeOfflineMachine(identity);
  };
  const absl::Time now = RealClock().WallNow();
  const auto rewrite = [&](std::string image) -> absl::StatusOr<std::string> {
    ASSIGN_OR_RETURN(std::string rebased, RebaseRecoveredImage(std::move(image), now));
    return EndSessionsInImage(std::move(rebased), shard_count, now);
  };
  return RecoverMember(fs, options.folder, kService, options.advertise, make_machine, rewrite);
}

struct Server::State {
  State(FileSystem& fs, const Options& options, std::unique_ptr<MemberFolder> folder)
      : fs_(fs),
        registry_path_(JoinPath(options.folder, "registry")),
        folder_(std::move(folder)),
        executor_(MakeThreadExecutor(kService)),
        disk_(MakeThreadExecutor("master-disk")),
        snapshots_(MakeThreadExecutor("master-images")),
        readers_(std::make_unique<ThreadPool>("master-read",
                                              std::min(kReadThreads, 4 * ProcessCpuCount()))),
        machine_(identity().group, identity().shard_count,
                 DatabaseOpener(CacheBytesOf(options), RunOfDatabaseKey)),
        peers_(
            std::make_unique<GrpcShardPeers>(*executor_, identity().cluster_id, options.shardctl)),
        member_(*executor_, RealClock(), machine_,
                {.cluster_id = identity().cluster_id,
                 .seed = MakeSeed(),
                 .repair = {},
                 .peers = peers_.get(),
                 .read_pool = read_pool_,
                 .read_wall = ReadWallClock}),
        master_service_(member_, member_, RealClock(),
                        {identity().cluster_id,
                         identity().node,
                         {},
                         DeviceIdOfDirectory(fs, options.folder),
                         options.node_storage,
                         read_pool_,
                         [this](const absl::Status& status) { return OnDamage(status); }}),
        heartbeat_service_(MakeHeartbeatService(member_, identity().cluster_id)),
        migration_service_(
            MakeMigrationService(member_, {"the master", identity().cluster_id, {}})),
        backup_(*executor_, identity(), machine_, read_pool_),
        membership_(*executor_, identity()),
        publisher_(identity().cluster_id, options.shardctl),
        transport_(
            std::make_unique<GrpcRaftTransport>(TransportOptionsOf(identity()), *executor_)) {}

  ~State() {
    metrics_.reset();
    watcher_.reset();
    if (log_ != nullptr) {
      HandOver(*executor_, *log_, kHandOverPatience);
    }
    RunAndWait(*executor_, [this] {
      member_.Attach(nullptr);
      backup_.Attach(nullptr);
      membership_.Attach(nullptr);
      log_.reset();
    });
    peers_.reset();
    if (port_ != nullptr) {
      port_->Shutdown(kShutdownGrace);
    }
    transport_.reset();
    readers_.reset();
    StopExecutor(disk_);
    StopExecutor(snapshots_);
    StopExecutor(executor_);
  }

  const MemberIdentity& identity() const { return folder_->identity(); }

  absl::Status OpenLog(const Options& own, std::function<void(const absl::Status&)> on_failure) {
    RaftLogOptions options = LogOptionsOf(identity(), folder_->log_folder());
    SetElectionTimeout(options, own.election_timeout);
    options.advertise = own.advertise;
    options.on_failure = std::move(on_failure);
    // A start replays at most about this much, and the log keeps as much in memory.
    options.snapshot_log_bytes = ProcessMemoryBudget().log_bytes / 2;
    options.repair_table = own.repair_table;
    options.has_room_at = HasRoomAt;
    options.on_room = [this](bool has_room) { port_->SetHasRoom(has_room); };
    ASSIGN_OR_RETURN(log_, RaftLog::Open(std::move(options), RealClock(), *executor_, *disk_,
                                         *snapshots_, fs_, *transport_, machine_));
    RunAndWait(*executor_, [this] {
      if (const uint64_t objects = machine_.imported_objects(); objects > 0) {
        LogMigrationFinished(MigrationId::kObjectsIntoDatabase, absl::StrCat(objects, " objects"));
      }
      member_.Attach(log_.get());
      backup_.Attach(log_.get());
      log_->SetRoleObserver([this](const ReplicatedLog::State& state) {
        member_.OnRole(state, log_->membership()->AddressOf(state.leader.value_or(NodeId())));
      });
      membership_.Attach(log_.get(), [this](const v1::GetMembersResponse& members) {
        member_.SetLeaderAddress(members.leader_address());
        publisher_.OnMembers(members);
      });
      replay_end_ = log_->state().last;
      Sweep();
    });
    if (own.exports_metrics) {
      metrics_.emplace(kService, *executor_,
                       [this](metrics::Samples& out) { CollectMetrics(out); });
    }
    return absl::OkStatus();
  }

  void EnableSalvage(const Options& options) {
    scrub_failed_ = options.scrub_failed;
    MasterMachine::SalvageHooks hooks;
    hooks.unix_ms = [] { return static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow())); };
    hooks.on_end = [this, on_salvaged = options.on_salvaged](const absl::Status& status) {
      if (!status.ok()) {
        LogError("master.database_not_rebuilt", {{"error", status.message()}});
        return;
      }
      if (on_salvaged) on_salvaged();
      if (machine_.IsSalvaged()) {
        LogError("master.database_rebuilt", {{"lost_objects", machine_.FindLostObjects().count}});
      }
    };
    hooks.on_history_lost = [](ShardId shard) {
      LogError("master.history_lost", {{"shard", shard.value()}});
    };
    machine_.EnableSalvage(std::move(hooks));
  }

  // From the folder; without a readable file shardctl must be heard first.
  void RecallRegistry() {
    const absl::StatusOr<v1::Registry> registry = ReadRegistryFile(fs_, registry_path_);
    if (registry.ok()) {
      RunAndWait(*executor_, [&] {
        member_.RecallRegistry(*registry);
        master_service_.SetSettings(registry->settings());
      });
    } else if (!absl::IsNotFound(registry.status())) {
      LogWarning("master.registry_not_read", {{"error", std::string(registry.status().message())}});
    }
  }

  void OnRegistry(const v1::Registry& registry) {
    master_service_.SetSettings(registry.settings());
    member_.OnRegistry(registry);
    registry_version_ = registry.version();
    disk_->Post([this, registry] {
      if (registry.version() != registry_version_) {
        return;  // a newer one comes behind
      }
      if (const absl::Status status = WriteRegistryFile(fs_, registry_path_, registry);
          !status.ok()) {
        LogWarning("master.registry_not_kept", {{"error", std::string(status.message())}});
      }
    });
  }

  void Follow(const Options& options) {
    ShardctlWatcherOptions watch;
    watch.addresses = options.shardctl;
    watch.cluster_id = identity().cluster_id;
    watch.group = identity().group;
    // The present one is told once more: the log has the owners of shards, not where groups are.
    RunAndWait(*executor_, [&] {
      watch.after = ConfigVersion(std::max<uint64_t>(machine_.config_version().value(), 1) - 1);
    });
    ShardctlWatcher::Events events;
    events.on_configuration = [this](const ShardConfig& configuration) {
      peers_->SetGroups(configuration);
      member_.OnConfiguration(configuration);
      publisher_.OnConfiguration();
    };
    events.on_registry = [this](const v1::Registry& registry) { OnRegistry(registry); };
    watcher_ = std::make_unique<ShardctlWatcher>(*executor_, std::move(watch), std::move(events));
  }

  // These run on the executor.
  void CollectMetrics(metrics::Samples& samples) {
    metrics::CollectLogMetrics(*log_, identity(), samples);
    if (member_.leader() != nullptr) CollectLeaderMetrics(*member_.leader(), samples);
  }

  void Sweep() {
    if (log_ != nullptr) {
      const bool failed = scrub_failed_ && scrub_failed_();
      if (!std::exchange(scrub_had_failed_, failed) && failed) machine_.SuspectDamage();
      // The replay reads a block for each record that it removes, and none of them is needed again.
      const ReplicatedLog::State state = log_->state();
      machine_.LimitCache(state.applied < std::min(replay_end_, state.last));
      const auto sweep = [this] {
        if (log_ == nullptr) return;
        executor_->RunAfter(machine_.Sweep() ? kSweepPause : kSweepCheck, [this] { Sweep(); });
      };
      store::BlockingRead read = machine_.PlanSweep();
      read ? RunBlockingRead(read_pool_, *executor_, std::move(read), sweep) : sweep();
    }
  }

  // Another member probably has the block intact. If all are damaged, each tries once in a while.
  bool OnDamage(const absl::Status& status) {
    LogError("master.database_damaged", {{"error", status.message()}});
    if (log_ == nullptr) return false;
    if (log_->membership()->VoterCount() == 1) {
      machine_.Sweep();  // rebuilds the database
      return false;
    }
    const SteadyTime now = RealClock().SteadyNow();
    if (!handed_over_.has_value() || now - *handed_over_ > kHandOverInterval) handed_over_ = now;
    if (now - *handed_over_ > kHandOverTime) return false;
    // In a circle, so that two damaged members do not pass it back and forth; past one that is down.
    std::vector<NodeId> voters;
    for (const auto& [id, member] : log_->membership()->members) {
      if (id != identity().node && member.role == Membership::Role::kVoter) voters.push_back(id);
    }
    const auto next = std::upper_bound(voters.begin(), voters.end(), identity().node);
    const int64_t skipped = (now - *handed_over_) / kHeirTimeout;
    log_->TransferLeadership(voters[(next - voters.begin() + skipped) % std::ssize(voters)]);
    return true;
  }

  FileSystem& fs_;
  const std::string registry_path_;
  const std::unique_ptr<MemberFolder> folder_;
  std::unique_ptr<Executor> executor_;  // of the log and all that stands on it
  std::unique_ptr<Executor> disk_;
  std::unique_ptr<Executor> snapshots_;
  std::unique_ptr<ThreadPool> readers_;    // of the database
  std::optional<SteadyTime> handed_over_;  // because of damage; on the executor
  std::function<bool()> scrub_failed_;     // may be null
  bool scrub_had_failed_ = false;
  RaftIndex replay_end_;  // the last entry that the log had at the start
  const ReadPool read_pool_ = [this](Task task) { readers_->Post(std::move(task)); };
  MasterMachine machine_;
  std::unique_ptr<GrpcShardPeers> peers_;
  Member member_;
  MasterService master_service_;
  const std::unique_ptr<grpc::Service> heartbeat_service_;
  const std::unique_ptr<grpc::Service> migration_service_;
  BackupService backup_;
  MembershipService membership_;
  GroupPublisher publisher_;
  std::unique_ptr<GrpcRaftTransport> transport_;
  std::unique_ptr<GrpcServer> port_;
  std::unique_ptr<RaftLog> log_;  // used on the executor
  std::unique_ptr<ShardctlWatcher> watcher_;
  std::atomic<uint64_t> registry_version_{0};  // latest heard of shardctl
  std::optional<metrics::Source> metrics_;
};

absl::StatusOr<std::unique_ptr<Server>> Server::Start(
    FileSystem& fs, const Options& options, std::function<void(const absl::Status&)> on_failure) {
  if (options.shardctl.empty()) {
    return InvalidArgument("--shardctl needs at least one HOST:PORT");
  }
  RETURN_IF_ERROR(ValidateCacheBytes(options.cache_bytes));
  for (const std::string& address : options.shardctl) {
    RETURN_IF_ERROR(ValidateAddress(address));
  }
  ASSIGN_OR_RETURN(auto folder, MemberFolder::Open(fs, options.folder, kService));
  ASSIGN_OR_RETURN(const std::string address,
                   OwnAddressOf(fs, options.folder, folder->identity(), options.advertise));
  auto server = std::make_unique<State>(fs, options, std::move(folder));
  ASSIGN_OR_RETURN(server->port_,
                   GrpcServer::Start(options.listen.empty() ? address : options.listen,
                                     {&server->master_service_, server->heartbeat_service_.get(),
                                      server->migration_service_.get(), &server->backup_,
                                      &server->membership_, server->transport_->service()}));
  // Format cannot know a port that is picked now; whoever starts a master so tells it to others.
  RETURN_IF_ERROR(CheckOwnAddress(
      *server->port_,
      {.address = absl::EndsWith(options.listen, ":0") ? server->port_->address() : address,
       .remedy = options.node_storage ? "correct --cluster-address"
                 : options.advertise.empty()
                     ? "the address was set by 'master format' with --voters 1=HOST:PORT"
                     : "correct --advertise",
       .controllers = options.shardctl}));
  server->RecallRegistry();
  server->EnableSalvage(options);
  RETURN_IF_ERROR(server->OpenLog(options, std::move(on_failure)));
  server->Follow(options);
  return absl::WrapUnique(new Server(std::move(server)));
}

Server::Server(std::unique_ptr<State> state) : state_(std::move(state)) {}
Server::~Server() = default;

const std::string& Server::address() const { return state_->port_->address(); }
const MemberIdentity& Server::identity() const { return state_->identity(); }
v1::GetMembersResponse Server::members() const { return state_->membership_.members(); }

void Server::Introduce(NodeId member, const std::string& address) {
  RunAndWait(*state_->executor_, [&] { state_->transport_->Introduce(member, address); });
}

void Server::TransferLeadership() {
  state_->executor_->Post([state = state_.get()] { state->log_->TransferLeadership(); });
}

std::shared_ptr<DirectCall> Server::StartDirectCall(const std::string& address,
                                                    const MethodCall& call) {
  return state_->membership_.IsOwnAddress(address)
             ? master::StartDirectCall(state_->master_service_, call)
             : nullptr;
}

}  // namespace ballast::master
