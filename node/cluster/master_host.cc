// SPDX-License-Identifier: Apache-2.0
#include "node/cluster/master_host.h"

#include "absl/strings/str_cat.h"
#include "client/admin/cluster_nodes.h"
#include "client/master/group_leader.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/rpc_roles.h"
#include "common/rpc/server_call.h"
#include "node/addresses.h"
#include "protos/master_service.pb.h"
#include "services/master/leader/registry_file.h"

namespace ballast::standalone {
namespace {

constexpr absl::Duration kHostCallLimit = absl::Seconds(2);

}  // namespace

absl::Status MasterHost::Start() {
  ASSIGN_OR_RETURN(auto server,
                   master::Server::Start(mirror_.file_system(), options_, on_failure_));
  identity_ = server->identity();
  absl::MutexLock lock(&mu_);
  server_ = std::move(server);
  return absl::OkStatus();
}

// The server ends the direct calls that have begun, and no other can begin.
void MasterHost::Stop() {
  std::unique_ptr<master::Server> stopped;  // after the lock is released
  absl::MutexLock lock(&mu_);
  stopped.swap(server_);
}

v1::GetMembersResponse MasterHost::members() const {
  absl::ReaderMutexLock lock(&mu_);
  return server_ == nullptr ? v1::GetMembersResponse() : server_->members();
}

void MasterHost::Introduce(NodeId member, const std::string& address) {
  absl::ReaderMutexLock lock(&mu_);
  if (server_ != nullptr) server_->Introduce(member, address);
}

void MasterHost::TransferLeadership() {
  absl::ReaderMutexLock lock(&mu_);
  if (server_ != nullptr) server_->TransferLeadership();
}

std::shared_ptr<DirectCall> MasterHost::StartDirectCall(const std::string& address,
                                                        const MethodCall& call) {
  absl::ReaderMutexLock lock(&mu_);
  return server_ == nullptr ? nullptr : server_->StartDirectCall(address, call);
}

void MasterHost::Follow(ShardctlClient& controller) {
  const uint64_t version = trust_.version();  // grows with every change of the layout
  if (version == followed_version_) return;
  const absl::StatusOr<bool> settled = FollowLayout(controller);
  if (settled.value_or(false)) followed_version_ = version;
  const absl::Status& status = settled.status();
  if (IsRetryable(status) || IsRevokedError(status)) return;
  const std::string error(status.message());
  if (std::exchange(reported_, error) != error && !status.ok()) {
    LogWarning("ballastd.master_not_reassigned", {{"error", error}});
  }
}

absl::StatusOr<bool> MasterHost::FollowLayout(ShardctlClient& controller) {
  ASSIGN_OR_RETURN(const auto cluster,
                   controller.Call<v1::ListNodesResponse>(v1::ListNodesRequest(), kHostCallLimit));
  const MasterRole role = RoleOfNode(cluster.layout(), identity_.node.value());
  if (!cluster.has_layout() || role.group == identity_.group.value()) return true;
  ASSIGN_OR_RETURN(const bool unneeded, MayDiscard(controller, cluster));
  if (!unneeded) return false;
  RETURN_IF_ERROR(Replace(role));
  return true;
}

absl::StatusOr<bool> MasterHost::MayDiscard(ShardctlClient& controller,
                                            const v1::ListNodesResponse& cluster) {
  const v1::GetMembersResponse own = members();
  if (own.node_id() == 0) return false;  // it does not run
  if (IsReleased(own, nullptr)) return true;
  ASSIGN_OR_RETURN(const auto current, controller.Query(v1::QueryRequest(), kHostCallLimit));
  ChannelPool channels;
  const uint32_t group = identity_.group.value();
  if (group == client::kNodeGroup || client::FindGroup(cluster.layout(), group) != nullptr ||
      client::FindGroup(current, group) != nullptr) {
    const auto leader = client::GroupLeader(channels, identity_.cluster_id, group)
                            .Members(client::MasterAddresses(cluster, current, group));
    return leader.ok() && IsReleased(own, &*leader);
  }
  ASSIGN_OR_RETURN(const auto status,
                   CallServer<v1::GetGroupStatusResponse>(
                       *channels.Get(PortBehind(trust_.store().Get().address, kMasterPortOffset)),
                       identity_.cluster_id, v1::GetGroupStatusRequest(), kHostCallLimit));
  v1::QueryRequest request;
  request.set_version(status.config_version());
  ASSIGN_OR_RETURN(const auto applied, controller.Query(request, kHostCallLimit));
  if (status.node_id() == own.node_id() &&
      IsDissolved(status, cluster.layout(), current, applied)) {
    return true;
  }
  return absl::FailedPreconditionError(
      absl::StrCat("this node has metadata of group ", group,
                   ", which the shard controllers do not know; it is kept"));
}

absl::Status MasterHost::Replace(MasterRole role) {
  const uint32_t from = identity_.group.value();
  options_.advertise = PortBehind(trust_.store().Get().address, kMasterPortOffset);
  options_.listen = ListenAddress(options_.advertise);
  // The next start compares the disks with it.
  const auto registry =
      master::ReadRegistryFile(mirror_.file_system(), JoinPath(options_.folder, "registry"));
  const auto format = [&](FileSystem& fs, const std::string& directory) -> absl::Status {
    master::Options blank;
    blank.folder = directory;
    blank.cluster_id = identity_.cluster_id;
    blank.shards = identity_.shard_count;
    blank.group = role.group;
    blank.node_id = identity_.node.value();
    blank.voters = {absl::StrCat(blank.node_id, "=", options_.advertise)};
    blank.join = !role.founds;
    RETURN_IF_ERROR(master::Format(fs, blank));
    if (!registry.ok()) return absl::OkStatus();
    return master::WriteRegistryFile(fs, JoinPath(directory, "registry"), *registry);
  };
  bool stopped = false;
  absl::Status status = mirror_.ReplaceMaster(format, [&] {
    Stop();
    stopped = true;
  });
  if (!stopped) return status;
  // With whichever directory it has now. If that is none, the next start of the process settles it.
  if (const absl::Status started = Start(); !started.ok()) {
    on_failure_(started);
    return started;
  }
  if (identity_.group.value() == from) return status;
  on_replaced_();
  LogInfo("ballastd.master_reassigned", {{"from", from}, {"to", role.group}});
  return absl::OkStatus();
}

}  // namespace ballast::standalone
