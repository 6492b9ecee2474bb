// SPDX-License-Identifier: Apache-2.0
#include "node/recovery.h"

#include <set>

#include "absl/strings/str_cat.h"
#include "client/admin/cluster_nodes.h"
#include "common/base/status_macros.h"
#include "common/raft/member_folder.h"
#include "common/raft/stored_members.h"
#include "common/rpc/health_check.h"
#include "common/types/error.h"
#include "services/master/server.h"
#include "services/shardctl/server.h"

namespace ballast::standalone {
namespace {

constexpr absl::Duration kVoterProbeTimeout = absl::Seconds(2);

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

}  // namespace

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

absl::Status RecoverNode(FileSystem& fs, const std::string& root,
                         security::SecurityStore& security) {
  shardctl::Options controller;
  controller.folder = JoinPath(root, "shardctl");
  master::Options master;
  master.folder = JoinPath(root, "master");
  ASSIGN_OR_RETURN(const MemberIdentity identity, ReadMemberIdentity(fs, controller.folder));
  const uint32_t own_id = identity.node.value();
  std::set<uint32_t> others;
  bool needed = false;
  for (const std::string& folder : {controller.folder, master.folder}) {
    ASSIGN_OR_RETURN(const v1::GetMembersResponse group, ReadStoredMembers(fs, folder));
    if (client::FindMember(group, own_id) == nullptr) {
      return absl::FailedPreconditionError(
          "--recover: this node holds no current metadata; recover from a voter or the learner");
    }
    needed = needed || !MajorityResponds(group, own_id);
    for (const v1::GroupMember& member : group.members()) others.insert(member.node_id());
  }
  if (!needed) {
    return absl::FailedPreconditionError(
        "--recover: a majority of the voters responds, so the cluster needs no recovery; start "
        "without it");
  }
  others.erase(own_id);
  if (security.Get().has_certificate()) {
    RETURN_IF_ERROR(security.Update([&](security::StoredSecurity& stored) {
      stored.evict.insert(others.begin(), others.end());
    }));
  }
  RETURN_IF_ERROR(master::Recover(fs, master));
  return shardctl::Recover(fs, controller);
}

}  // namespace ballast::standalone
