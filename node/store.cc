// SPDX-License-Identifier: Apache-2.0
#include "node/store.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/cancellation.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/env/disk_reserve.h"
#include "common/mirror/copy_check.h"
#include "common/mirror/layout.h"
#include "common/raft/member_folder.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/shard_config.h"
#include "gateway/s3/endpoint.h"
#include "node/addresses.h"

namespace ballast::standalone {
namespace {

constexpr char kFirstAddress[] = "127.0.0.1:7400";
constexpr uint32_t kReplicasAtFirstMax = 3;
// Those of a group of three may start one after another.
constexpr absl::Duration kAwaitControllers = absl::Minutes(1);
// A chunk server that takes longer goes on behind.
constexpr absl::Duration kAwaitDisks = absl::Seconds(10);
constexpr absl::Duration kLookAgainAfter = absl::Milliseconds(5);

// Creates the metadata of a new store on one disk.
absl::Status FormatMetadata(FileSystem& fs, const std::string& home, const std::string& address) {
  // The shard controller is last: its folder says that all is there.
  master::Options master;
  master.folder = JoinPath(home, "master");
  master.cluster_id = MakeUuid();
  master.voters = {"1=" + PortBehind(address, 1)};
  ASSIGN_OR_RETURN(const bool begun, fs.Exists(JoinPath(master.folder, "identity")));
  if (begun) {
    ASSIGN_OR_RETURN(const auto folder, MemberFolder::Open(fs, master.folder, "master"));
    master.cluster_id = folder->identity().cluster_id;
  } else {
    RETURN_IF_ERROR(master::Format(fs, master));
  }
  shardctl::Options shardctl;
  shardctl.folder = JoinPath(home, "shardctl");
  shardctl.cluster_id = master.cluster_id;
  shardctl.voters = {"1=" + address};
  return shardctl::Format(fs, shardctl).status();
}

absl::StatusOr<std::unique_ptr<mirror::Mirror>> OpenMirror(FileSystem& fs, const Survey& survey) {
  mirror::MirrorOptions options;
  options.seed = MakeSeed();
  for (const SurveyedDisk& disk : survey.disks) {
    if (disk.problem.ok()) options.disks.push_back(disk.path);
  }
  ASSIGN_OR_RETURN(std::unique_ptr<mirror::Mirror> mirror, mirror::Mirror::Open(fs, options));
  // An older release would write to one copy and leave no trace of that.
  for (const char* service : mirror::kServices) {
    const std::string directory = JoinPath(mirror->root(), service);
    DiskReserve reserve(mirror->file_system(), JoinPath(directory, "log/reserve"));
    RETURN_IF_ERROR(reserve.Spend(
        KiB(16), [&] { return MarkCurrentFormat(mirror->file_system(), directory); }));
  }
  return mirror;
}

std::vector<std::string> NotesOn(const Survey& survey, uint32_t replicas) {
  if (!survey.first_disk.empty()) return {"created a new, empty store"};
  std::vector<std::string> notes;
  for (const SurveyedDisk& disk : survey.disks) {
    if (!disk.problem.ok()) {
      notes.push_back(absl::StrCat(disk.path, " is not used: ", disk.problem.message()));
    } else if (disk.content != SurveyedDisk::Content::kUsed) {
      notes.push_back(
          absl::StrCat(disk.path, " was empty and is treated as a new disk",
                       replicas == 1 ? "; --replicas 2 gives objects a second copy" : ""));
    }
  }
  return notes;
}

uint32_t ReplicasAtFirst(size_t disks) {
  return static_cast<uint32_t>(std::min<size_t>(disks, kReplicasAtFirstMax));
}

// Gives the only member of a group this address; a group of three keeps its own. Returns its address.
absl::StatusOr<std::string> MoveLoneMember(FileSystem& fs, const std::string& folder,
                                           const char* service, const std::string& address) {
  ASSIGN_OR_RETURN(const auto member, MemberFolder::Open(fs, folder, service));
  const MemberIdentity& identity = member->identity();
  const std::string before = identity.address();
  if (address.empty() || address == before || identity.voters.size() > 1) {
    return before;
  }
  RETURN_IF_ERROR(ChangeVoters(fs, folder, identity, {{identity.node, address}}));
  return address;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Store>> Store::Start(FileSystem& fs, const StoreOptions& options,
                                                    const OnFailure& on_failure) {
  if (!options.address.empty()) {
    RETURN_IF_ERROR(ValidateAddress(options.address));
  }
  if (options.replicas > kReplicasMax) {
    return InvalidArgument(absl::StrCat("--replicas: at most ", kReplicasMax));
  }
  ASSIGN_OR_RETURN(const Survey survey, SurveyDisks(fs, options.disks, options.degraded));
  const bool is_new = !survey.first_disk.empty();
  if (is_new) {
    RETURN_IF_ERROR(FormatMetadata(fs, survey.first_disk,
                                   options.address.empty() ? kFirstAddress : options.address));
  }
  auto store = std::unique_ptr<Store>(new Store());
  ASSIGN_OR_RETURN(store->mirror_, OpenMirror(fs, survey));
  const uint32_t replicas_at_first = ReplicasAtFirst(survey.disks.size());
  if (is_new) {  // cheaper before the logs allocate their segments
    store->mirror_->Maintain(
        {.replicas = options.replicas == 0 ? replicas_at_first : options.replicas, .intents = {}});
  }
  store->keeper_ = std::make_unique<DiskKeeper>(fs, survey, *store->mirror_);
  const absl::Status started = store->StartMetadata(options.address, on_failure);
  RETURN_IF_ERROR(absl::IsDataLoss(started) ? mirror::WithRemedy(started) : started);
  ShardctlClient& controller = store->client_->controller();
  RETURN_IF_ERROR(store->keeper_->StartServers(
      {store->shardctl_->identity().cluster_id, store->address_, store->controllers_}, controller));
  RETURN_IF_ERROR(store->ApplySettings(options.replicas, replicas_at_first));
  RETURN_IF_ERROR(store->JoinMasters());
  store->keeper_->StartMaintenance(*store->client_);
  store->AwaitDisks();
  store->notes_ = NotesOn(survey, store->replicas_);
  return store;
}

Store::~Store() {
  if (keeper_ == nullptr) return;
  keeper_->StopMaintenance();
  client_.reset();
  keeper_->StopServers();
  master_.reset();
  shardctl_.reset();
  mirror_->Seal();
}

std::set<std::string> Store::WorkingServers() const {
  std::set<std::string> ids;
  for (const NodeDisk& disk : keeper_->Describe().disks) {
    if (disk.problem.empty() && !disk.server_id.empty()) ids.insert(disk.server_id);
  }
  return ids;
}

absl::Status Store::StartMetadata(const std::string& address, const OnFailure& on_failure) {
  FileSystem& fs = mirror_->file_system();
  shardctl::Options shardctl;
  shardctl.folder = JoinPath(mirror_->root(), "shardctl");
  master::Options master;
  master.folder = JoinPath(mirror_->root(), "master");
  master.node_storage = [this] { return keeper_->Describe(); };
  ASSIGN_OR_RETURN(address_, MoveLoneMember(fs, shardctl.folder, "shardctl", address));
  ASSIGN_OR_RETURN(
      const std::string master_address,
      MoveLoneMember(fs, master.folder, "master", address.empty() ? "" : PortBehind(address, 1)));
  shardctl.listen = ListenAddress(address_);
  auto started = shardctl::Server::Start(fs, shardctl, on_failure);
  if (absl::IsUnavailable(started.status())) {
    return absl::UnavailableError(
        absl::StrCat(started.status().message(), "; choose another with --cluster-address"));
  }
  ASSIGN_OR_RETURN(shardctl_, std::move(started));
  for (const auto& [node, controller] : shardctl_->identity().Addresses()) {
    controllers_.push_back(controller);
  }
  master.listen = ListenAddress(master_address);
  master.shardctl = controllers_;
  ASSIGN_OR_RETURN(master_, master::Server::Start(fs, master, on_failure));
  client::ClientOptions connect;
  connect.cluster = controllers_;
  s3::PrepareClient(connect);
  connect.cluster_id = shardctl_->identity().cluster_id;
  connect.connect_timeout = kAwaitControllers;
  connect.direct_call = [this](const std::string& address_of, const MethodCall& call) {
    return master_->StartDirectCall(address_of, call);
  };
  connect.find_open_chunk = [this](const std::string& server_id, ChunkHandle handle) {
    return keeper_->FindOpen(server_id, handle);
  };
  connect.on_waiting = [](absl::string_view text) {
    LogWarning("ballastd.waits", {{"why", text}});
  };
  ASSIGN_OR_RETURN(client_, client::Client::Connect(connect));
  return absl::OkStatus();
}

absl::Status Store::ApplySettings(uint32_t replicas, uint32_t replicas_at_first) {
  ShardctlClient& controller = client_->controller();
  ASSIGN_OR_RETURN(const v1::QueryResponse cluster, controller.Query(v1::QueryRequest()));
  if (replicas == 0 && cluster.configuration().version() == 0) {
    replicas = replicas_at_first;
  }
  if (replicas == 0) {
    ASSIGN_OR_RETURN(const v1::WatchResponse known, controller.Watch(v1::WatchRequest()));
    replicas_ = known.registry().settings().default_replicas();
    return absl::OkStatus();
  }
  replicas_ = replicas;
  v1::UpdateSettingsRequest request;
  request.set_default_replicas(replicas);
  request.set_min_replicas(std::max(replicas, 2u) - 1);  // one disk may fail, and writing goes on
  return controller.UpdateSettings(request).status();
}

absl::Status Store::JoinMasters() {
  v1::JoinRequest request;
  v1::GroupInfo& own = *request.mutable_group();
  own.set_group_id(master_->identity().group.value());
  for (const MasterEndpoint& voter : master_->identity().voters) {
    v1::MasterAddress* const master = own.add_masters();
    master->set_node_id(voter.node.value());
    master->set_address(voter.address);
  }
  ASSIGN_OR_RETURN(const v1::QueryResponse cluster,
                   client_->controller().Query(v1::QueryRequest()));
  bool wanted = cluster.configuration().groups().empty();  // else an operator may have had it leave
  for (const v1::GroupInfo& group : cluster.configuration().groups()) {
    wanted |= group.group_id() == own.group_id() &&
              !std::equal(group.masters().begin(), group.masters().end(), own.masters().begin(),
                          own.masters().end(),
                          [](const v1::MasterAddress& known, const v1::MasterAddress& now) {
                            return known.address() == now.address();
                          });
  }
  return wanted ? client_->controller().Join(request).status() : absl::OkStatus();
}

client::Redundancy Store::AwaitRedundancy() const {
  client::Pacer& pacer = client::RealPacer();
  const SteadyTime begin = pacer.Now();
  client::Redundancy redundancy = client::GetRedundancy(*client_);
  for (absl::Duration pause = kLookAgainAfter;
       !redundancy.known && pacer.Now() - begin < kAwaitDisks;
       pause = std::min(2 * pause, absl::Milliseconds(200))) {
    pacer.Wait(pause, nullptr);
    redundancy = client::GetRedundancy(*client_);
  }
  return redundancy;
}

void Store::AwaitDisks() {
  const client::RetryLimits limits = {.total = absl::Seconds(1)};
  const auto in_use = [&] {
    const std::set<std::string> ours = WorkingServers();
    const auto status = client_->metadata().AskAnyGroup<v1::ListServersResponse>(
        v1::ListServersRequest(), client::CallControl{nullptr, limits});
    return status.ok() && std::count_if(status->servers().begin(), status->servers().end(),
                                        [&](const v1::ServerStatus& server) {
                                          return ours.contains(server.server_id()) &&
                                                 !server.loading() &&
                                                 server.liveness() == v1::LIVENESS_ALIVE;
                                        }) == static_cast<int64_t>(ours.size());
  };
  client::Pacer& pacer = client::RealPacer();
  const SteadyTime begin = pacer.Now();
  while (!in_use() && pacer.Now() - begin < kAwaitDisks) {
    pacer.Wait(kLookAgainAfter, nullptr);
  }
}

}  // namespace ballast::standalone
