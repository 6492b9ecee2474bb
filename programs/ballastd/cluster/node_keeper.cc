// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/cluster/node_keeper.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "catalog/records/job_reports.h"
#include "client/admin/local_channel.h"
#include "client/health/cluster_nodes.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/cli/stop_signal.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/server/grpc_server.h"
#include "common/rpc/server/server_call.h"
#include "common/rpc/status_bridge.h"
#include "common/rpc/trust/process_security.h"
#include "common/security/crypto.h"
#include "common/types/cluster/nodes.h"
#include "common/types/error.h"
#include "programs/ballastd/process/restart.h"

namespace ballast::standalone {
namespace {

constexpr absl::Duration kKeeperInterval = absl::Milliseconds(500);
constexpr absl::Duration kKeeperBusyInterval = absl::Milliseconds(50);
constexpr absl::Duration kKeeperCallLimit = absl::Seconds(2);
constexpr absl::Duration kSealingInterval = absl::Seconds(30);

bool IsLocalMove(const std::string& from, const std::string& to) {
  return IsLoopbackAddress(from) && WithHost(from, std::string(HostOfAddress(to))) == to;
}

}  // namespace

NodeKeeper::NodeKeeper(Self self, TrustAgent& trust, const shardctl::Server& controller,
                       client::Client& client, DiskKeeper& disks)
    : self_(std::move(self)),
      trust_(trust),
      controller_(controller),
      client_(client),
      disks_(disks),
      supervisor_(client, self_.node_id, self_.adapts_replicas,
                  [&controller](uint32_t to) { controller.TransferLeadership(NodeId(to)); }),
      keys_(client) {
  job_.Start({.name = "membership", .interval = kKeeperInterval}, [this] { return Tick(); });
  sealing_job_.Start({.name = "key_sealing", .interval = kKeeperInterval},
                     [this] { return SealKeys(); });
}

JobResult NodeKeeper::SealKeys() {
  if (IsStopRequested() || !controller_.members().is_leader() ||
      trust_.store().Get().sealing_key.empty()) {
    return absl::OkStatus();
  }
  return s3::ResultOfRecordJob(keys_.SealAll(), kSealingInterval);
}

JobResult NodeKeeper::Tick() {
  const absl::StatusOr<bool> busy = Step();
  const std::string error(busy.status().message());
  // A version mismatch only means that two supervisors overlapped.
  if (!IsRetryable(busy.status()) && ReasonOf(busy.status()) != v1::REASON_VERSION_MISMATCH &&
      !IsRevokedError(busy.status()) && std::exchange(reported_, error) != error && !busy.ok()) {
    LogWarning("ballastd.cluster_not_updated", {{"error", error}});
  }
  JobResult result(busy.status(), busy.value_or(false) ? kKeeperBusyInterval : kKeeperInterval);
  result.has_own_finding = IsRetryable(busy.status());  // of the member that does not respond
  return result;
}

absl::StatusOr<bool> NodeKeeper::Step() {
  if (IsStopRequested()) return false;
  const security::StoredSecurity stored = trust_.store().Get();
  const bool leads = controller_.members().is_leader();
  if (leads && !self_.standing_secret.empty() && !open_to_peers_ &&
      (self_.admits_peers == nullptr || self_.admits_peers())) {
    return OpenToPeers();
  }
  if (leads && self_.secures_itself && stored.mode < v1::SECURITY_MODE_ENFORCED) {
    return AdvanceSecurityMode(stored.mode);
  }
  if (!stored.has_certificate() || stored.mode < v1::SECURITY_MODE_ENCRYPTING) return false;
  closed_to_peers_ &= leads;
  if (leads && !closed_to_peers_ && self_.refuses_peers != nullptr && self_.refuses_peers())
    closed_to_peers_ = SetStandingSecret(security::RandomBytes(security::kSealingKeyBytes)).ok();

  const uint64_t version = trust_.version();
  if (!announced_ || disks_.ServerIds() != announced_servers_) {
    RETURN_IF_ERROR(Announce());
    announced_ = true;
  } else if (version != followed_version_) {
    ASSIGN_OR_RETURN(const auto cluster, client_.controller().Call<v1::ListNodesResponse>(
                                             v1::ListNodesRequest(), kKeeperCallLimit));
    if (const v1::Node* const own = client::FindNode(cluster, self_.node_id)) {
      RETURN_IF_ERROR(Follow(*own));
    }
  }
  followed_version_ = version;
  if (!stored.evict.empty()) RETURN_IF_ERROR(FinishRecovery());
  return leads ? supervisor_.Step(self_.address) : false;
}

// The call is an administrator's, which this process is in plain text on its own machine.
absl::StatusOr<bool> NodeKeeper::AdvanceSecurityMode(uint32_t applied) {
  v1::SetSecurityModeRequest request;
  request.set_mode(static_cast<v1::SecurityMode>(applied + 1));
  RETURN_IF_ERROR(CallServer<v1::SetSecurityModeResponse>(*client::MakeLocalChannel(self_.address),
                                                          controller_.identity().cluster_id,
                                                          request, kKeeperCallLimit)
                      .status());
  trust_.Wake();
  return true;
}

absl::StatusOr<bool> NodeKeeper::OpenToPeers() {
  if (const uint32_t applied = trust_.store().Get().mode; applied < v1::SECURITY_MODE_ENFORCED) {
    return AdvanceSecurityMode(applied);
  }
  if (!announced_) RETURN_IF_ERROR(Announce());  // before others take this node's name
  announced_ = true;
  RETURN_IF_ERROR(SetStandingSecret(self_.standing_secret));
  open_to_peers_ = true;
  return true;
}

absl::Status NodeKeeper::SetStandingSecret(const std::string& secret) {
  v1::CreateInvitationRequest request;
  request.set_secret(secret);
  return CallServer<v1::CreateInvitationResponse>(*client::MakeLocalChannel(self_.address),
                                                  controller_.identity().cluster_id, request,
                                                  kKeeperCallLimit)
      .status();
}

absl::Status NodeKeeper::Announce() {
  ASSIGN_OR_RETURN(const security::CertificateInfo certificate,
                   security::ReadCertificate(trust_.store().Get().credentials.certificate));
  v1::UpdateNodeRequest request;
  request.set_node_id(self_.node_id);
  request.set_name(self_.name);
  if (!announced_) request.set_address(self_.address);  // only a start has ruled out a clone
  request.set_zone(self_.zone);
  request.set_principal_id(certificate.holder.id);
  std::set<std::string> servers = disks_.ServerIds();
  for (const std::string& id : servers) request.add_server_ids(id);
  for (const std::string& id : disks_.ServersOfLoneStore()) request.add_server_ids(id);
  ASSIGN_OR_RETURN(const auto response,
                   client_.controller().Call<v1::UpdateNodeResponse>(request, kKeeperCallLimit));
  RETURN_IF_ERROR(Follow(response.node()));
  announced_servers_ = std::move(servers);
  return absl::OkStatus();
}

// The port is opened and the address stored before anyone else is told of it.
absl::Status NodeKeeper::Follow(const v1::Node& node) {
  // Only `ballast machine add` moves a running node, and only within its machine.
  if (node.address() != self_.address && !IsLocalMove(self_.address, node.address())) {
    RequestStop(kRestartExitCode);
    return absl::FailedPreconditionError(
        absl::StrCat("the cluster now has this machine at ", node.address(),
                     "; restarting to find out whether a clone runs there"));
  }
  if (IsLoopbackAddress(self_.address) && !IsLoopbackAddress(node.address())) {
    RETURN_IF_ERROR(ListenOnAllInterfaces());
  }
  RETURN_IF_ERROR(trust_.store().Update([&](security::StoredSecurity& stored) {
    stored.node_id = node.node_id();
    stored.name = node.name();
    stored.address = node.address();
    stored.zone = node.zone();
  }));
  self_.address = node.address();
  disks_.Relocate(node.address(), node.zone());
  std::set<std::string> running;
  for (const NodeDisk& disk : disks_.Describe().disks) running.insert(disk.server_id);
  ShardctlClient& controller = client_.controller();
  ASSIGN_OR_RETURN(const auto known, controller.Watch(v1::WatchRequest(), kKeeperCallLimit));
  for (const auto& request : PlanAbsentServers(known.registry(), node, running)) {
    RETURN_IF_ERROR(
        controller.Call<v1::RegisterChunkServerResponse>(request, kKeeperCallLimit).status());
  }
  return absl::OkStatus();
}

// The former members' logs may contradict this one, so they must never be added again.
absl::Status NodeKeeper::FinishRecovery() {
  ShardctlClient& controller = client_.controller();
  for (const uint32_t node_id : trust_.store().Get().evict) {
    v1::SetNodeStateRequest request;
    request.set_node_id(node_id);
    request.set_state(v1::NODE_STATE_LEAVING);
    request.set_revoke(true);
    const absl::Status status =
        controller.Call<v1::SetNodeStateResponse>(request, kKeeperCallLimit).status();
    if (!absl::IsNotFound(status)) RETURN_IF_ERROR(status);
  }
  trust_.Wake();
  return trust_.store().Update([](security::StoredSecurity& stored) { stored.evict.clear(); });
}

void DrainService::SetTarget(Target target) {
  const absl::MutexLock lock(&mu_);
  target_ = std::move(target);
}

grpc::ServerUnaryReactor* DrainService::DrainNode(grpc::CallbackServerContext* context,
                                                  const v1::DrainNodeRequest* request,
                                                  v1::DrainNodeResponse* response) {
  const absl::StatusOr<bool> drained = Poll(*context, request->node_id());
  response->set_drained(drained.value_or(false));
  grpc::ServerUnaryReactor* const reactor = context->DefaultReactor();
  reactor->Finish(ToGrpc(drained.status()));
  return reactor;
}

absl::StatusOr<bool> DrainService::Poll(grpc::CallbackServerContext& context, uint32_t node_id) {
  const absl::MutexLock lock(&mu_);
  if (target_.stop == nullptr) return absl::UnavailableError("the machine is starting or stopping");
  RETURN_IF_ERROR(CheckClusterId(context, target_.cluster_id));
  if (node_id != target_.node_id) {
    return absl::NotFoundError(
        absl::StrCat("this is machine ", target_.node_id, ", not ", node_id));
  }
  requested_ = true;
  return target_.stop->Poll();
}

}  // namespace ballast::standalone
