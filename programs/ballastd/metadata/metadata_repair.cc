// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/metadata/metadata_repair.h"

#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/health/cluster_nodes.h"
#include "client/master/group_leader.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/cli/stop_signal.h"
#include "common/env/files/private_files.h"
#include "common/mirror/copy_check.h"
#include "common/mirror/layout.h"
#include "common/mirror/tree_copy.h"
#include "common/raft/storage/member_folder.h"
#include "common/raft/stored_members.h"
#include "common/rpc/unary_call.h"
#include "common/types/cluster/nodes.h"
#include "common/types/error_texts.h"
#include "programs/ballastd/disks/disk_entries.h"
#include "programs/ballastd/membership/enrollment.h"
#include "programs/ballastd/metadata/metadata_directories.h"
#include "programs/ballastd/process/restart.h"
#include "services/master/metadata/database/object_database.h"

namespace ballast::standalone {
namespace {

constexpr absl::Duration kRepairInterval = absl::Seconds(1);
constexpr absl::Duration kRepairTimeout = absl::Hours(6);  // it may download a database
constexpr absl::Duration kRepairRetryInterval = absl::Seconds(10);
constexpr absl::Duration kRepairCallTimeout = absl::Seconds(2);

std::atomic<MetadataRepair*> running_repair{nullptr};

[[noreturn]] void RestartToRepair(const absl::Status& damage) {
  LogError("ballastd.metadata_damaged",
           {{"error", damage.message()}, {"action", "restarting to take another machine's copy"}});
  RestartProcess();
}

}  // namespace

MetadataRepair::MetadataRepair(FileSystem& fs, std::vector<std::string> disks,
                               const security::SecurityStore& security,
                               std::vector<std::string> controllers, WaitObserver on_waiting)
    : fs_(fs),
      disks_(std::move(disks)),
      security_(security),
      controllers_(std::move(controllers)),
      on_waiting_(std::move(on_waiting)) {}

MetadataRepair::~MetadataRepair() { Stop(); }

void MetadataRepair::Stop() {
  running_repair = nullptr;
  stop_ = true;
  job_.Stop();
}

std::vector<std::string> MetadataRepair::Peers(const std::string& service) const {
  security::StoredSecurity stored = security_.Get();
  std::vector<std::string> peers;
  if (!KnowsOtherNodes(stored)) return peers;
  stored.controllers.insert(stored.controllers.end(), controllers_.begin(), controllers_.end());
  for (const std::string& controller : stored.controllers) {
    std::string peer = WithPortOffset(controller, service == "master" ? kMasterPortOffset : 0);
    if (controller != stored.address && !absl::c_linear_search(peers, peer)) {
      peers.push_back(std::move(peer));
    }
  }
  return peers;
}

std::string MetadataRepair::Directory(const std::string& service) const {
  return JoinPath(mirror_->root(), service);
}

absl::Status MetadataRepair::Download(const std::string& service) {
  FileSystem& fs = mirror_->file_system();
  const std::string directory = Directory(service);
  ASSIGN_OR_RETURN(const MemberIdentity identity, ReadMemberIdentity(fs, directory));
  const uint32_t group = identity.group.value();
  std::vector<std::string> peers;
  v1::ListNodesRequest request;
  request.set_stale_ok(true);
  for (const std::string& controller :
       group == 0 ? std::vector<std::string>() : Peers("shardctl")) {
    const auto cluster = CallServer<v1::ListNodesResponse>(
        *MakeChannel(controller), identity.cluster_id, request, kRepairCallTimeout);
    if (!cluster.ok()) continue;
    if (group != client::kNodeGroup && group <= cluster->layout().last_group_id() &&
        client::FindGroup(cluster->layout(), group) == nullptr) {
      return absl::DataLossError(absl::StrCat("group ", group, " has been merged into the others"));
    }
    peers = client::MasterAddresses(*cluster, v1::QueryResponse(), group);
    break;
  }
  for (std::string& peer : Peers(service)) {
    if (!absl::c_linear_search(peers, peer)) peers.push_back(std::move(peer));
  }
  return DownloadSnapshot(fs, directory, peers, stop_);
}

std::vector<v1::GetMembersResponse> MetadataRepair::OwnGroups() const {
  const security::StoredSecurity stored = security_.Get();
  ChannelPool channels;
  const auto ask = [&](uint32_t group, const std::vector<std::string>& addresses) {
    return client::GroupLeader(channels, stored.cluster_id, group)
        .Members(addresses)
        .value_or(v1::GetMembersResponse());
  };
  std::vector<v1::GetMembersResponse> groups = {ask(0, Peers("shardctl"))};
  const v1::GroupMember* const leader = client::FindMember(groups[0], groups[0].node_id());
  if (leader == nullptr) return groups;
  const auto channel = channels.Get(leader->address());
  const auto cluster = CallServer<v1::ListNodesResponse>(
      *channel, stored.cluster_id, v1::ListNodesRequest(), kRepairCallTimeout);
  const auto shards = CallServer<v1::QueryResponse>(*channel, stored.cluster_id, v1::QueryRequest(),
                                                    kRepairCallTimeout);
  if (!cluster.ok() || !shards.ok()) return {v1::GetMembersResponse()};
  for (const uint32_t id : client::NodeGroups(cluster->layout())) {
    std::vector<std::string> addresses = client::MasterAddresses(*cluster, *shards, id);
    const bool only = cluster->layout().groups().empty();
    if (only) {
      const std::vector<std::string> known = Peers("master");
      addresses.insert(addresses.begin(), known.begin(), known.end());
    }
    v1::GetMembersResponse group = ask(id, addresses);
    const bool serves = client::FindGroup(*shards, id) != nullptr;
    if (only || client::FindMember(group, stored.node_id) != nullptr ||
        (serves && client::BelongsTo(cluster->layout(), *shards, id, stored.node_id))) {
      groups.push_back(std::move(group));
    }
  }
  return groups;
}

absl::Status MetadataRepair::CheckOthers(bool caught_up) const {
  const security::StoredSecurity stored = security_.Get();
  for (const v1::GetMembersResponse& group : OwnGroups()) {
    int margin = 0;
    bool behind = false;
    for (const v1::GroupMember& member : group.members()) {
      const bool own = member.node_id() == stored.node_id;
      if (member.voter()) margin += member.responds() && !own ? 1 : -1;
      behind |= own && !member.caught_up();
    }
    if (caught_up ? group.members().empty() || behind : margin <= 0) {
      return absl::UnavailableError(
          "this machine's metadata is damaged, and is replaced once the other voters have a "
          "majority "
          "without it; start them, or if they cannot have one, use --recover on another machine");
    }
  }
  return absl::OkStatus();
}

absl::Status MetadataRepair::SetAside(const std::string& disk) {
  const std::string aside = JoinPath(disk, kDamagedMetadataName);
  RETURN_IF_ERROR(mirror::EnsureDirectory(fs_, aside));
  for (const char* name : {mirror::kRecordName, "shardctl", "master"}) {
    if (!fs_.Exists(JoinPath(disk, name)).value_or(true)) continue;
    // After an earlier attempt, either version may be the more complete one.
    std::string target = JoinPath(aside, name);
    for (int attempt = 2; fs_.Exists(target).value_or(false); ++attempt) {
      target = JoinPath(aside, absl::StrCat(name, ".", attempt));
    }
    RETURN_IF_ERROR(fs_.Rename(JoinPath(disk, name), target));
  }
  RETURN_IF_ERROR(fs_.SyncDir(aside));
  return fs_.SyncDir(disk);
}

absl::Status MetadataRepair::ResetIfRequested() {
  const auto requests = [this](const std::string& disk) {
    return fs_.Exists(JoinPath(disk, kResetRequestName)).value_or(false);
  };
  const auto home = absl::c_find_if(disks_, requests);
  if (home == disks_.end() || Peers("shardctl").empty()) return absl::OkStatus();
  security::StoredSecurity stored = security_.Get();
  RETURN_IF_ERROR(AwaitCluster(on_waiting_, [&] {
    RETURN_IF_ERROR(CheckOthers(/*caught_up=*/false));
    for (const std::string& peer : Peers("shardctl")) {
      const auto cluster = CallServer<v1::GetClusterResponse>(
          *MakeChannel(peer), stored.cluster_id, v1::GetClusterRequest(), kRepairCallTimeout);
      if (!cluster.ok() || cluster->cluster_id() != stored.cluster_id) continue;
      stored.shard_count = cluster->shard_count();
      return absl::OkStatus();
    }
    return absl::UnavailableError("no other machine responds");
  }));
  for (const std::string& disk : disks_) {
    if (IsExistingDisk(disk)) RETURN_IF_ERROR(SetAside(disk));
  }
  RETURN_IF_ERROR(FormatMetadata(fs_, *home, stored.address, stored));
  for (const std::string& disk : disks_) {
    if (!requests(disk)) continue;
    RETURN_IF_ERROR(fs_.Remove(JoinPath(disk, kResetRequestName)));
    RETURN_IF_ERROR(fs_.SyncDir(JoinPath(disk, kDamagedMetadataName)));
  }
  was_reset_ = true;
  LogWarning("ballastd.metadata_reset", {{"action", "taking the leaders' copy"}});
  return absl::OkStatus();
}

absl::Status MetadataRepair::ReplaceSnapshot(const std::string& service) {
  FileSystem& fs = mirror_->file_system();
  const std::string directory = Directory(service);
  absl::Status status = InstallDownloadedSnapshot(fs, directory);
  if (!status.ok()) {
    if (!RequiresNewSnapshot(fs, directory) || Peers(service).empty()) return absl::OkStatus();
    status = AwaitCluster(on_waiting_, [&] {
      RETURN_IF_ERROR(Download(service));
      return InstallDownloadedSnapshot(fs, directory);
    });
  }
  replaced_.push_back(service);
  if (status.ok()) LogWarning("ballastd.metadata_repaired", {{"service", service}});
  return status;
}

absl::Status MetadataRepair::Start(mirror::Mirror& mirror) {
  mirror_ = &mirror;
  for (const char* service : mirror::kServices) {
    RETURN_IF_ERROR(OnStartFailure(service, ReplaceSnapshot(service)));
  }
  keeps_old_files_ = absl::c_any_of(disks_, [this](const std::string& disk) {
    return fs_.Exists(JoinPath(disk, kDamagedMetadataName)).value_or(false);
  });
  running_repair = this;
  master::SetUnreadableHandler(OnUnreadable);
  job_.Start({.name = "metadata_repair",
              .interval = kRepairInterval,
              .first_delay = kRepairInterval,
              .timeout = kRepairTimeout},
             [this] { return Tick(); });
  return absl::OkStatus();
}

absl::Status MetadataRepair::OnStartFailure(const char* service, const absl::Status& status) {
  const std::optional<std::string> loss = mirror::LossOf(status);
  if (!absl::IsDataLoss(status) && !loss.has_value()) return status;
  // The database and the snapshot store report a file that they may not open as unusable.
  if (IsDeniedFileAccess(status)) return status;
  if (Peers("shardctl").empty()) return service == nullptr ? status : mirror::WithRemedy(status);
  absl::Status damage = absl::DataLossError(loss.value_or(std::string(status.message())));
  if (was_reset_) return damage;
  if (service != nullptr && !absl::c_linear_search(replaced_, service) &&
      CheckLogIntact(mirror_->file_system(), Directory(service)).ok()) {
    RETURN_IF_ERROR(RequireNewSnapshot(mirror_->file_system(), Directory(service)));
    RestartToRepair(damage);
  }
  for (const std::string& disk : disks_) {
    if (IsExistingDisk(disk) &&
        mirror::EnsureDirectory(fs_, JoinPath(disk, kDamagedMetadataName)).ok() &&
        WriteFileAtomically(fs_, JoinPath(disk, kResetRequestName), "").ok()) {
      RestartToRepair(damage);
    }
  }
  return damage;
}

void MetadataRepair::OnUnreadable(const absl::Status& status) {
  MetadataRepair* const self = running_repair;
  if (self != nullptr && !self->Peers("master").empty() &&
      RequireNewSnapshot(self->mirror_->file_system(), self->Directory("master")).ok()) {
    RestartToRepair(status);
  }
}

void MetadataRepair::OnLogFailure(const absl::Status& status) {
  if (stop_ || !absl::IsDataLoss(status)) return;
  for (const char* service : mirror::kServices) {
    if (AwaitsAdmission(mirror_->file_system(), Directory(service))) RestartToRepair(status);
  }
}

// The node goes on serving what it can until a restart is sure to help.
absl::Status MetadataRepair::Repair() {
  const absl::Status found = mirror_->damage();
  if ((!table_damaged_ && found.ok()) || Peers("master").empty()) return absl::OkStatus();
  const std::optional<std::string> member = mirror::DamagedSnapshotOf(found);
  if (!table_damaged_ && !member.has_value()) {
    RETURN_IF_ERROR(CheckOthers(/*caught_up=*/false));
  } else {
    const bool controller = !table_damaged_ && member.value_or("").ends_with("/shardctl");
    RETURN_IF_ERROR(Download(controller ? "shardctl" : "master"));
  }
  LogError("ballastd.metadata_damaged", {{"action", "restarting to take another machine's copy"}});
  if (stop_.exchange(true)) return absl::OkStatus();
  if (!serving_) RestartProcess();
  RequestStop(kRestartExitCode);
  return absl::OkStatus();
}

JobResult MetadataRepair::Tick() {
  absl::Status status = Repair();
  if (keeps_old_files_ && CheckOthers(/*caught_up=*/true).ok()) {
    keeps_old_files_ = false;
    for (const std::string& disk : disks_) {
      status.Update(RemoveTree(fs_, JoinPath(disk, kDamagedMetadataName)));
    }
  }
  if (!status.ok()) LogWarning("ballastd.metadata_not_repaired", {{"error", status.message()}});
  if (stop_) return {status, absl::InfiniteDuration()};
  return {status, status.ok() ? kRepairInterval : kRepairRetryInterval};
}

}  // namespace ballast::standalone
