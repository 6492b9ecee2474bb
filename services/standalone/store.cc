// SPDX-License-Identifier: Apache-2.0
#include "services/standalone/store.h"

#include <algorithm>
#include <filesystem>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "client/cancellation.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/raft/member_folder.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/shard_config.h"
#include "gateway/s3/endpoint.h"

namespace ballast::standalone {
namespace {

constexpr char kFirstAddress[] = "127.0.0.1:7400";
constexpr uint32_t kReplicasAtFirstMax = 3;
constexpr uint64_t kIdentityBytesMax = KiB(4);
// Those of a group of three may start one after another.
constexpr absl::Duration kAwaitControllers = absl::Minutes(1);
// A chunk server that takes longer goes on behind.
constexpr absl::Duration kAwaitDisks = absl::Seconds(10);
constexpr absl::Duration kLookAgainAfter = absl::Milliseconds(5);

std::string HostOf(const std::string& address) { return address.substr(0, address.rfind(':')); }

// `address` with a port that is `further` ones behind.
std::string PortBehind(const std::string& address, size_t further) {
  size_t port = 0;
  (void)absl::SimpleAtoi(address.substr(address.rfind(':') + 1), &port);
  return absl::StrCat(HostOf(address), ":", port + further);
}

// Where a server listens that others know under `address`: a name may lead to the loopback interface on its
// own machine.
std::string ListenAddress(const std::string& address) {
  const std::string host = HostOf(address);
  const bool local = absl::StartsWith(host, "127.") || host == "localhost" || host == "[::1]";
  return local ? address : absl::StrCat("0.0.0.0", address.substr(host.size()));
}

absl::StatusOr<bool> IsFormatted(FileSystem& fs, const std::string& disk, const char* service) {
  return fs.Exists(JoinPath(JoinPath(disk, service), "identity"));
}

absl::StatusOr<std::vector<std::string>> PrepareDisks(FileSystem& fs,
                                                      const std::vector<std::string>& folders) {
  std::vector<std::string> disks;
  for (const std::string& folder : folders) {
    std::error_code error;
    std::string disk = std::filesystem::weakly_canonical(folder, error).string();
    if (error || disk.empty()) {
      return InvalidArgument(absl::StrCat("'", folder, "' is no folder"));
    }
    if (disk.size() > 1 && disk.back() == '/') {
      disk.pop_back();
    }
    if (std::find(disks.begin(), disks.end(), disk) != disks.end()) {
      return InvalidArgument(absl::StrCat(disk, " is given twice"));
    }
    RETURN_IF_ERROR(fs.CreateDir(disk));
    disks.push_back(std::move(disk));
  }
  return disks;
}

// The disk with the metadata; formats them on the first one if there are none and no chunks either.
absl::StatusOr<std::string> FindHome(FileSystem& fs, const std::vector<std::string>& disks,
                                     const std::string& address) {
  for (const std::string& disk : disks) {
    ASSIGN_OR_RETURN(const bool home, IsFormatted(fs, disk, "shardctl"));
    if (home) {
      return disk;
    }
  }
  for (const std::string& disk : disks) {
    ASSIGN_OR_RETURN(const bool used, IsFormatted(fs, disk, "chunkserver"));
    if (used) {
      return absl::FailedPreconditionError(absl::StrCat(
          disk, " belongs to a store whose metadata are on another disk: name that one, too"));
    }
  }
  const std::string& home = disks.front();
  // The shard controller is last: its folder says that all is there.
  master::Options master;
  master.folder = JoinPath(home, "master");
  master.cluster_id = MakeUuid();
  master.voters = {"1=" + PortBehind(address, 1)};
  ASSIGN_OR_RETURN(const bool begun, IsFormatted(fs, home, "master"));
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
  RETURN_IF_ERROR(shardctl::Format(fs, shardctl).status());
  return home;
}

struct Place {
  std::string before;  // host:port
  std::string now;
};

// Gives the only member of a group this address; a group of three keeps its own.
absl::StatusOr<Place> MoveLoneMember(FileSystem& fs, const std::string& folder, const char* service,
                                     const std::string& address) {
  ASSIGN_OR_RETURN(const auto member, MemberFolder::Open(fs, folder, service));
  const MemberIdentity& identity = member->identity();
  const std::string before = identity.address();
  if (address.empty() || address == before || identity.voters.size() > 1) {
    return Place{before, before};
  }
  RETURN_IF_ERROR(ChangeVoters(fs, folder, identity, {{identity.node, address}}));
  return Place{before, address};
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
  ASSIGN_OR_RETURN(const std::vector<std::string> disks, PrepareDisks(fs, options.disks));
  ASSIGN_OR_RETURN(const std::string home,
                   FindHome(fs, disks, options.address.empty() ? kFirstAddress : options.address));
  auto store = std::unique_ptr<Store>(new Store(fs));
  ASSIGN_OR_RETURN(const std::string host_before,
                   store->StartMetadata(home, options.address, on_failure));
  RETURN_IF_ERROR(store->StartDisks(disks, host_before, options.degraded, on_failure));
  RETURN_IF_ERROR(store->ApplySettings(options.replicas));
  RETURN_IF_ERROR(store->JoinMasters());
  store->AwaitDisks();
  return store;
}

absl::StatusOr<std::string> Store::StartMetadata(const std::string& home,
                                                 const std::string& address,
                                                 const OnFailure& on_failure) {
  shardctl::Options shardctl;
  shardctl.folder = JoinPath(home, "shardctl");
  master::Options master;
  master.folder = JoinPath(home, "master");
  ASSIGN_OR_RETURN(const Place place, MoveLoneMember(fs_, shardctl.folder, "shardctl", address));
  ASSIGN_OR_RETURN(
      const Place master_place,
      MoveLoneMember(fs_, master.folder, "master", address.empty() ? "" : PortBehind(address, 1)));
  shardctl.listen = ListenAddress(place.now);
  ASSIGN_OR_RETURN(shardctl_, shardctl::Server::Start(fs_, shardctl, on_failure));
  address_ = place.now;
  for (const auto& [node, controller] : shardctl_->identity().Addresses()) {
    controllers_.push_back(controller);
  }
  master.listen = ListenAddress(master_place.now);
  master.shardctl = controllers_;
  ASSIGN_OR_RETURN(master_, master::Server::Start(fs_, master, on_failure));
  client::ClientOptions connect;
  connect.cluster = controllers_;
  s3::PrepareClient(connect);
  connect.cluster_id = shardctl_->identity().cluster_id;
  connect.connect_timeout = kAwaitControllers;
  connect.direct_call = [this](const std::string& address_of, const MethodCall& call) {
    return master_->StartDirectCall(address_of, call);
  };
  connect.find_open_chunk = [this](const std::string& server_id, ChunkHandle handle) {
    for (const auto& server : chunkservers_) {  // all are there before anybody is given the client
      if (auto chunk = server->FindOpen(server_id, handle)) return chunk;
    }
    return std::optional<LocalChunk>();
  };
  connect.on_waiting = [](absl::string_view text) {
    LogWarning("ballastd.waits", {{"why", text}});
  };
  ASSIGN_OR_RETURN(client_, client::Client::Connect(connect));
  return HostOf(place.before);
}

absl::Status Store::StartDisks(const std::vector<std::string>& disks,
                               const std::string& host_before, bool degraded,
                               const OnFailure& on_failure) {
  std::vector<size_t> empty;
  std::set<std::string> there;  // ids, and paths: another disk may have taken a lost one's place
  for (size_t i = 0; i < disks.size(); ++i) {
    ASSIGN_OR_RETURN(const bool formatted, IsFormatted(fs_, disks[i], "chunkserver"));
    if (!formatted) {
      empty.push_back(i);
      continue;
    }
    RETURN_IF_ERROR(StartDisk(disks[i], i, on_failure));
    there.insert({chunkservers_.back()->identity().server_id(), disks[i]});
  }
  ASSIGN_OR_RETURN(const v1::WatchResponse known, client_->controller().Watch(v1::WatchRequest()));
  for (const v1::RegisteredServer& server : known.registry().servers()) {
    // Of those on this machine only ours are called by a path.
    if (!degraded && server.state() != v1::SERVER_STATE_REMOVED &&
        absl::StartsWith(server.name(), "/") && HostOf(server.address()) == host_before &&
        !there.contains(server.server_id()) && !there.contains(server.name())) {
      return absl::FailedPreconditionError(
          absl::StrCat(server.name(),
                       " was a disk of this store and is missing: mount it and name it, or give "
                       "--degraded to go on without it"));
    }
  }
  for (const size_t i : empty) {
    chunkserver::Options format;
    format.folder = JoinPath(disks[i], "chunkserver");
    format.cluster_id = shardctl_->identity().cluster_id;
    RETURN_IF_ERROR(chunkserver::Format(fs_, format).status());
    RETURN_IF_ERROR(StartDisk(disks[i], i, on_failure));
  }
  return absl::OkStatus();
}

absl::Status Store::StartDisk(const std::string& disk, size_t index, const OnFailure& on_failure) {
  chunkserver::Options options;
  options.folder = JoinPath(disk, "chunkserver");
  options.shardctl = controllers_;
  options.advertise = PortBehind(address_, 2 + index);
  options.listen = ListenAddress(options.advertise);
  options.name = disk;
  ASSIGN_OR_RETURN(const std::string identity,
                   ReadFile(fs_, JoinPath(options.folder, "identity"), kIdentityBytesMax));
  if (!absl::StrContains(identity, shardctl_->identity().cluster_id)) {
    return absl::FailedPreconditionError(absl::StrCat(disk, " belongs to another store"));
  }
  auto server =
      chunkserver::Server::Start(fs_, options, [disk, on_failure](const absl::Status& status) {
        on_failure(absl::Status(status.code(), absl::StrCat(disk, ": ", status.message())));
      });
  RETURN_IF_ERROR(server.status());
  chunkservers_.push_back(*std::move(server));
  return absl::OkStatus();
}

absl::Status Store::ApplySettings(uint32_t replicas) {
  ShardctlClient& controller = client_->controller();
  ASSIGN_OR_RETURN(const v1::QueryResponse cluster, controller.Query(v1::QueryRequest()));
  if (replicas == 0 && cluster.configuration().version() == 0) {
    replicas = static_cast<uint32_t>(std::min<size_t>(disks(), kReplicasAtFirstMax));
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

void Store::AwaitDisks() {
  std::set<std::string> ours;
  for (const auto& server : chunkservers_) {
    ours.insert(server->identity().server_id());
  }
  const client::RetryLimits limits = {.total = absl::Seconds(1)};
  const auto in_use = [&] {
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
