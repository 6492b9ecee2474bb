// SPDX-License-Identifier: Apache-2.0
#include "node/membership/clone_check.h"

#include <map>
#include <optional>
#include <set>
#include <thread>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/admin/cluster_nodes.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/optional_thread.h"
#include "common/raft/member_folder.h"
#include "common/raft/stored_members.h"
#include "common/rpc/health_check.h"
#include "common/rpc/own_address.h"
#include "common/rpc/server_call.h"
#include "common/rpc/shardctl_client.h"
#include "node/addresses.h"
#include "node/membership/address_proof.h"
#include "node/membership/clone_logs.h"
#include "node/start/start_wait.h"
#include "services/chunkserver/store/server_identity.h"
#include "services/shardctl/port_probe.h"

namespace ballast::standalone {
namespace {

// Every start waits so long for a machine that is off.
constexpr absl::Duration kClonePeerTimeout = absl::Seconds(1);
// For an address at which the node itself may be running.
constexpr absl::Duration kOriginalTimeout = absl::Seconds(3);
constexpr size_t kControllersWithoutLoneVoter = 3;

bool IsSecuredNode(const security::StoredSecurity& stored) {
  return stored.has_certificate() && stored.node_id != 0 && !stored.address.empty();
}

struct ControllerProbe {
  absl::Duration timeout = kClonePeerTimeout;
  absl::StatusOr<v1::GetMembersResponse> group;
  std::set<std::string> node_addresses;  // that the controller has for this node
  bool timed_out = false;
};

void RunControllerProbe(const security::StoredSecurity& stored, const std::string& address,
                        ControllerProbe& probe) {
  const SteadyTime begin = RealClock().SteadyNow();
  const auto channel = MakeChannel(address);
  probe.group = CallServer<v1::GetMembersResponse>(*channel, stored.cluster_id,
                                                   v1::GetMembersRequest(), probe.timeout);
  if (!probe.group.ok()) {
    // A handshake that times out has the same code as a refused one.
    probe.timed_out = RealClock().SteadyNow() - begin >= kClonePeerTimeout / 2;
    return;
  }
  if (const v1::GroupMember* const member = client::FindMember(*probe.group, stored.node_id)) {
    probe.node_addresses.insert(member->address());
  }
  v1::ListNodesRequest request;
  request.set_stale_ok(true);
  const auto cluster =
      CallServer<v1::ListNodesResponse>(*channel, stored.cluster_id, request, probe.timeout);
  const v1::Node* const node = cluster.ok() ? client::FindNode(*cluster, stored.node_id) : nullptr;
  if (node != nullptr) probe.node_addresses.insert(node->address());
}

void RunControllerProbes(const security::StoredSecurity& stored,
                         std::map<std::string, ControllerProbe>& probes) {
  std::vector<std::thread> threads;
  for (auto& probe : probes) {
    const auto ask = [&stored, &probe] { RunControllerProbe(stored, probe.first, probe.second); };
    if (!TryStartThread(threads, ask)) ask();
  }
  for (std::thread& thread : threads) thread.join();
}

// Asks the known controllers, and then the addresses that they have for this node.
void CollectCloneEvidence(const security::StoredSecurity& stored, const StoreOptions& options,
                          CloneEvidence& evidence) {
  std::map<std::string, ControllerProbe> probes;
  for (const std::string& address : stored.controllers) probes[address];
  for (const std::string& address : options.controllers) probes[address];
  probes[stored.address].timeout = kOriginalTimeout;
  if (IsOwnHost(evidence.address)) probes.erase(evidence.address);
  RunControllerProbes(stored, probes);
  std::map<std::string, ControllerProbe> further;
  for (const auto& [asked, probe] : probes) {
    for (const std::string& address : probe.node_addresses) {
      if (address == evidence.address || probes.contains(address)) continue;
      further[address].timeout = kOriginalTimeout;
    }
  }
  RunControllerProbes(stored, further);
  probes.merge(further);

  evidence.controllers.clear();
  for (const auto& [address, probe] : probes) {
    if (probe.group.ok()) evidence.controllers[address] = *probe.group;
  }
  const bool stalled = evidence.moves && evidence.reachable && probes[stored.address].timed_out &&
                       shardctl::FindUnreachable({stored.address}, kClonePeerTimeout).empty();
  evidence.stalled = stalled ? stored.address : "";
}

// From the metadata that DiscardMembership has kept.
std::set<uint32_t> ReadFormerNodeIds(FileSystem& fs, const std::vector<std::string>& disks) {
  std::set<uint32_t> ids;
  for (const std::string& disk : disks) {
    for (const std::string& name : fs.List(disk).value_or(std::vector<std::string>())) {
      if (!name.starts_with("metadata.before-join-")) continue;
      const auto identity = ReadMemberIdentity(fs, JoinPath(disk, JoinPath(name, "shardctl")));
      if (identity.ok()) ids.insert(identity->node.value());
    }
  }
  return ids;
}

}  // namespace

bool ChangesAddress(const security::StoredSecurity& stored, const StoreOptions& options) {
  return !options.address.empty() && options.address != stored.address &&
         (!IsLoopbackAddress(options.address) || IsLoopbackAddress(stored.address));
}

absl::StatusOr<CloneVerdict> AwaitCloneVerdict(const security::StoredSecurity& stored,
                                               const StoreOptions& options) {
  CloneVerdict verdict;
  if (!IsSecuredNode(stored)) return verdict;
  CloneEvidence evidence;
  evidence.node_id = stored.node_id;
  evidence.moves = ChangesAddress(stored, options);
  evidence.address = evidence.moves ? options.address : stored.address;
  evidence.needs_peers = stored.controllers.size() >= kControllersWithoutLoneVoter;
  evidence.election_timeout = options.election_timeout;
  // A join has just proved the address, and a recovery has no peers that could.
  const bool needs_proof = !stored.formats_pending && options.recover.empty();
  AddressProof proof(evidence.address);
  std::optional<SteadyTime> first_heard;
  RETURN_IF_ERROR(AwaitCluster(options.on_waiting, [&] {
    evidence.reachable = !needs_proof || proof.Poll();
    const SteadyTime asked = RealClock().SteadyNow();
    CollectCloneEvidence(stored, options, evidence);
    verdict = JudgeClone(evidence);
    if (verdict.kind != CloneVerdict::Kind::kHeard) {
      first_heard.reset();
    } else if (!first_heard.has_value()) {
      first_heard = asked;
    }
    evidence.heard_for = asked - first_heard.value_or(asked);
    return verdict.kind == CloneVerdict::Kind::kDuplicate ? absl::OkStatus()
                                                          : ExplainClone(verdict, stored.name);
  }));
  return verdict;
}

absl::Status AwaitOthersIfSuperseded(const CloneVerdict& verdict,
                                     const security::StoredSecurity& stored,
                                     const StoreOptions& options, mirror::Mirror& mirror,
                                     absl::FunctionRef<bool()> others_have_majority) {
  if (!IsSecuredNode(stored)) return absl::OkStatus();
  // The stored list of controllers follows the log with a delay, so it may lack the first learner.
  if (verdict.group.members().empty() && stored.controllers.size() < 2) {
    const v1::GetMembersResponse logged =
        ReadStoredMembers(mirror.file_system(), JoinPath(mirror.root(), "shardctl"))
            .value_or(v1::GetMembersResponse());
    if (logged.members_size() > 1) {
      security::StoredSecurity complete = stored;
      for (const v1::GroupMember& member : logged.members()) {
        if (!absl::c_linear_search(complete.controllers, member.address())) {
          complete.controllers.push_back(member.address());
        }
      }
      ASSIGN_OR_RETURN(const CloneVerdict again, AwaitCloneVerdict(complete, options));
      RETURN_IF_ERROR(ExplainClone(again, stored.name));
      return AwaitOthersIfSuperseded(again, complete, options, mirror, others_have_majority);
    }
  }
  LogOrigin origin{.moves = ChangesAddress(stored, options),
                   .vouched = options.degraded,
                   .group = verdict.group};
  const v1::GroupMember* const listed = client::FindMember(verdict.group, stored.node_id);
  if (listed == nullptr || listed->address() == stored.address) {
    return GuardCopiedLogs(mirror, origin);
  }
  const auto own = ReadStoredMembers(mirror.file_system(), JoinPath(mirror.root(), "shardctl"));
  const std::string successor =
      own.ok() ? FindSuccessor(*own, verdict.group, {stored.address, options.address}) : "";
  if (successor.empty()) return GuardCopiedLogs(mirror, origin);
  RETURN_IF_ERROR(AwaitCluster(options.on_waiting, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const CloneVerdict now, AwaitCloneVerdict(stored, options));
    RETURN_IF_ERROR(ExplainClone(now, stored.name));
    if (others_have_majority()) return absl::OkStatus();
    return absl::UnavailableError(absl::StrCat(
        "a clone has run as node ", stored.name, " at ", successor,
        ", and this machine lacks its writes. Start that machine instead, or enough other voters "
        "for a majority; if they are lost for good, use --recover on another node"));
  }));
  origin.superseded = true;
  return GuardCopiedLogs(mirror, origin);
}

absl::Status CheckOriginalIsAbsent(const security::StoredSecurity& stored,
                                   const shardctl::Server* own) {
  if (!IsSecuredNode(stored) || IsOwnHost(stored.address)) return absl::OkStatus();
  // A port mapping may lead back to this process.
  if (own != nullptr &&
      !absl::IsNotFound(AskHealth(stored.address, own->token(), kClonePeerTimeout).status())) {
    return absl::OkStatus();
  }
  const auto group = CallServer<v1::GetMembersResponse>(
      *MakeChannel(stored.address), stored.cluster_id, v1::GetMembersRequest(), kOriginalTimeout);
  if (!group.ok() || group->node_id() != stored.node_id) return absl::OkStatus();
  return ExplainClone({CloneVerdict::Kind::kDuplicate, stored.address}, stored.name);
}

absl::StatusOr<std::vector<std::string>> FindClonedDisks(FileSystem& fs,
                                                         const std::vector<std::string>& disks,
                                                         const security::StoredSecurity& stored) {
  std::map<std::string, std::string> server_ids;
  for (const std::string& disk : disks) {
    std::string id = chunkserver::ServerIdentity::Peek(fs, JoinPath(disk, "chunkserver")).server_id;
    if (!id.empty()) server_ids[disk] = std::move(id);
  }
  std::vector<std::string> cloned;
  if (server_ids.empty()) return cloned;
  ShardctlClient controller({.addresses = stored.controllers, .cluster_id = stored.cluster_id});
  v1::ListNodesResponse cluster;
  v1::WatchResponse known;
  RETURN_IF_ERROR(AwaitCluster(nullptr, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(cluster, controller.Call<v1::ListNodesResponse>(v1::ListNodesRequest()));
    ASSIGN_OR_RETURN(known, controller.Watch(v1::WatchRequest()));
    return absl::OkStatus();
  }));
  const std::set<uint32_t> former_ids = ReadFormerNodeIds(fs, disks);
  for (const auto& [disk, id] : server_ids) {
    const auto address = AddressOnOtherNode(cluster, known.registry(), stored.node_id, id);
    if (IsKeptByOriginal(cluster, former_ids, id) ||
        (address.has_value() && shardctl::FindUnreachable({*address}, kOriginalTimeout).empty())) {
      cloned.push_back(disk);
    }
  }
  return cloned;
}

}  // namespace ballast::standalone
