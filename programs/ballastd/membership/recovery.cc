// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/membership/recovery.h"

#include <set>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "client/admin/member_status.h"
#include "client/health/cluster_nodes.h"
#include "client/master/grpc_master_api.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/raft/storage/raft_disk.h"
#include "common/raft/stored_members.h"
#include "common/rpc/peers/health_check.h"
#include "common/rpc/peers/shardctl_client.h"
#include "common/security/certificates.h"
#include "common/security/crypto.h"
#include "common/types/cluster/nodes.h"
#include "common/types/error.h"
#include "programs/ballastd/membership/recovery_plan.h"
#include "services/master/server.h"
#include "services/shardctl/server.h"

namespace ballast::standalone {
namespace {

constexpr absl::Duration kVoterProbeTimeout = absl::Seconds(2);
constexpr size_t kRecoveryCodeBytes = 8;

bool MajorityResponds(const v1::GetMembersResponse& group, uint32_t own_id) {
  size_t voters = 0;
  size_t responding = 0;
  for (const v1::GroupMember& member : group.members()) {
    if (!member.voter()) continue;
    ++voters;
    if (member.node_id() == own_id ||
        AskHealth(member.address(), "", kVoterProbeTimeout).value_or(false)) {
      ++responding;
    }
  }
  return 2 * responding > voters;
}

absl::StatusOr<RecoveryPlan> PlanRecoveryOfBoth(const RecoveryFacts& facts) {
  const uint32_t own_id = facts.controllers.node_id();
  RecoveryPlan plan{.controller = true, .master = true, .evict = {}, .alone = true};
  bool needed = false;
  for (const v1::GetMembersResponse* const group : {&facts.controllers, &facts.masters}) {
    if (client::FindMember(*group, own_id) == nullptr) {
      return absl::FailedPreconditionError(
          "--recover: this machine holds no current metadata; recover from a voter or the learner");
    }
    needed = needed || !MajorityResponds(*group, own_id);
    for (const v1::GroupMember& member : group->members()) plan.evict.insert(member.node_id());
  }
  if (!needed) {
    return absl::FailedPreconditionError(
        "--recover: a majority of the voters responds, so the cluster needs no recovery; start "
        "without it");
  }
  plan.evict.erase(own_id);
  return plan;
}

// Replaces the facts about the cluster by those of the controllers' leader, if there is one. That may
// be a node that has been recovered, of which this one has not heard.
absl::Status AskControllers(client::MasterApi& api, const security::StoredSecurity& stored,
                            RecoveryFacts& facts) {
  std::set<std::string> addresses(stored.controllers.begin(), stored.controllers.end());
  for (const v1::Node& node : facts.cluster.nodes()) {
    if (node.state() != v1::NODE_STATE_REMOVED) addresses.insert(node.address());
  }
  const std::vector<client::ControllerStatus> controllers =
      client::AskControllers(api, {addresses.begin(), addresses.end()}, nullptr);
  const client::ControllerStatus* const leader = client::LeaderOf(absl::MakeConstSpan(controllers));
  if (leader == nullptr) return absl::OkStatus();
  facts.controllers_have_leader = true;
  ShardctlClient controller({.addresses = {leader->address}, .cluster_id = stored.cluster_id});
  const auto cluster = controller.Call<v1::ListNodesResponse>(v1::ListNodesRequest());
  const auto shards = cluster.ok() ? controller.Query(v1::QueryRequest()) : cluster.status();
  if (!shards.ok()) {
    return absl::FailedPreconditionError(
        absl::StrCat("--recover: the leader of the shard controllers has just stopped serving (",
                     shards.status().message(), "); run the command again"));
  }
  facts.cluster = *cluster;
  facts.shards = *shards;
  return absl::OkStatus();
}

void AskOtherMasters(client::MasterApi& api, RecoveryFacts& facts) {
  v1::Configuration all;
  v1::GroupInfo& listed = *all.add_groups();
  for (const v1::Node& node : facts.cluster.nodes()) {
    if (node.state() == v1::NODE_STATE_REMOVED || node.node_id() == facts.masters.node_id()) {
      continue;
    }
    listed.add_masters()->set_address(WithPortOffset(node.address(), kMasterPortOffset));
  }
  for (const client::MemberStatus& master : client::AskMasters(api, all, nullptr)) {
    if (master.status.ok()) facts.others.push_back(*master.status);
  }
}

// A rotation waits for the log of every member, so only a former member or an old copy fails this.
absl::Status CheckIssuerIsKnown(const security::StoredSecurity& stored,
                                const std::string& authorities) {
  const auto own = security::ReadCertificate(stored.credentials.certificate);
  const auto known = security::ReadAuthorities(authorities);
  if (!own.ok() || !known.ok() || own->authority_id == 0 ||
      absl::c_any_of(*known,
                     [&](const security::Authority& one) { return one.id == own->authority_id; })) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      "--recover: this machine's metadata is from before a rotation of the cluster's keys; recover "
      "from a voter or the learner, or restore a backup");
}

std::string NoteOn(const RecoveryPlan& plan, uint32_t group) {
  return absl::StrCat("recovered: this machine is the only voter of ",
                      plan.controller ? "the shard controllers" : "",
                      plan.controller && plan.master ? " and of " : "",
                      plan.master ? absl::StrCat("group ", group) : "",
                      " until others have caught up; recover any other group without a leader on "
                      "one of its voters");
}

absl::StatusOr<std::string> MakeRecoveryCode(FileSystem& fs, const std::string& root) {
  std::string outage;
  for (const char* service : {"shardctl", "master"}) {
    const std::string directory = JoinPath(root, service);
    ASSIGN_OR_RETURN(const v1::GetMembersResponse group, ReadStoredMembers(fs, directory));
    const uint32_t own_id = group.node_id();
    if (client::FindMember(group, own_id) == nullptr || MajorityResponds(group, own_id)) continue;
    ASSIGN_OR_RETURN(const MemberIdentity own, ReadMemberIdentity(fs, directory));
    WalReplay replay;
    RETURN_IF_ERROR(Wal::Read(fs, JoinPath(directory, "log/wal"),
                              {.cluster_id = own.cluster_id, .group = own.group.value()}, &replay));
    absl::StrAppend(&outage, own.cluster_id, " ", own_id, " ", group.group_id(), " ",
                    group.version(), " ", replay.log().last_index(), "\n");
  }
  if (outage.empty()) {
    return absl::FailedPreconditionError(
        "this machine is not a member of a group that has lost its majority");
  }
  // The letter keeps YAML from reading it as a number.
  return "r" + absl::BytesToHexString(security::Sha256(outage).substr(0, kRecoveryCodeBytes));
}

}  // namespace

bool CheckRecoveryCode(FileSystem& fs, const std::string& root, const std::string& given) {
  if (given.empty()) return false;
  const absl::StatusOr<std::string> code = MakeRecoveryCode(fs, root);
  if (!code.ok()) {
    LogWarning("ballastd.recovery_skipped", {{"why", code.status().message()}});
    return false;
  }
  if (given == *code) return true;
  LogWarning("ballastd.recovery_offered",
             {{"why", "no majority of the voters responds"},
              {"remedy",
               "start them; if they are lost for good, and you accept the loss of the "
               "latest writes, restart this machine with --recover-once " +
                   *code}});
  return false;
}

absl::Status CheckRecoveryConfirmed(const std::string& given, const Survey& survey) {
  if (survey.cluster_id.empty()) {
    return absl::FailedPreconditionError("--recover: these directories hold no store");
  }
  if (given == survey.cluster_id) return absl::OkStatus();
  return InvalidArgument(absl::StrCat(
      "--recover locks the other voters out for good and can lose the latest writes; to confirm, "
      "give this cluster's id: --recover ",
      survey.cluster_id));
}

absl::StatusOr<Recovery> RecoverNode(FileSystem& fs, const std::string& root,
                                     security::SecurityStore& security,
                                     const std::function<void()>& before_change) {
  shardctl::Options controller;
  controller.folder = JoinPath(root, "shardctl");
  master::Options master;
  master.folder = JoinPath(root, "master");
  const security::StoredSecurity stored = security.Get();
  RecoveryFacts facts;
  ASSIGN_OR_RETURN(facts.controllers, ReadStoredMembers(fs, controller.folder));
  ASSIGN_OR_RETURN(facts.masters, ReadStoredMembers(fs, master.folder));
  const bool is_controller =
      client::FindMember(facts.controllers, facts.controllers.node_id()) != nullptr;
  std::string authorities;
  if (is_controller) {
    RETURN_IF_ERROR(
        shardctl::ReadStoredCluster(fs, controller, facts.cluster, facts.shards, authorities));
  }
  const auto several = [&] { return stored.has_certificate() && RecoversByGroup(facts); };
  if (several() || (stored.has_certificate() && !is_controller)) {
    const auto api = client::MakeGrpcMasterApi(stored.cluster_id, nullptr);
    RETURN_IF_ERROR(AskControllers(*api, stored, facts));
    AskOtherMasters(*api, facts);
  }
  ASSIGN_OR_RETURN(const RecoveryPlan plan,
                   several() ? PlanRecovery(facts) : PlanRecoveryOfBoth(facts));
  if (plan.controller) RETURN_IF_ERROR(CheckIssuerIsKnown(stored, authorities));
  before_change();
  if (stored.has_certificate()) {
    RETURN_IF_ERROR(security.Update([&](security::StoredSecurity& next) {
      next.evict.insert(plan.evict.begin(), plan.evict.end());
    }));
  }
  if (plan.master) RETURN_IF_ERROR(master::Recover(fs, master));
  if (plan.controller) RETURN_IF_ERROR(shardctl::Recover(fs, controller));
  if (!plan.alone) return Recovery{.alone = false, .note = NoteOn(plan, facts.masters.group_id())};
  return Recovery{
      .alone = true,
      .note =
          "recovered: this machine is the only voter, and a write now needs only one copy; add "
          "machines with 'ballast machine add', then run 'ballast settings --min-replicas 2'"};
}

}  // namespace ballast::standalone
