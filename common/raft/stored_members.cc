// SPDX-License-Identifier: Apache-2.0
#include "common/raft/stored_members.h"

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/raft/log/member_log.h"
#include "common/raft/log/raft_log.h"
#include "common/raft/membership_rules.h"
#include "common/rpc/peers/health_check.h"
#include "common/types/error.h"

namespace ballast {

absl::StatusOr<v1::GetMembersResponse> ReadStoredMembers(FileSystem& fs,
                                                         const std::string& folder) {
  ASSIGN_OR_RETURN(const MemberIdentity identity, ReadMemberIdentity(fs, folder));
  ASSIGN_OR_RETURN(const Membership membership,
                   RaftLog::ReadMembership(fs, LogOptionsOf(identity, JoinPath(folder, "log"))));
  v1::GetMembersResponse response = DescribeMembership(membership);
  response.set_node_id(identity.node.value());
  response.set_group_id(identity.group.value());
  return response;
}

absl::StatusOr<std::string> OwnAddressOf(FileSystem& fs, const std::string& folder,
                                         const MemberIdentity& identity,
                                         const std::string& advertise) {
  if (!advertise.empty()) {
    RETURN_IF_ERROR(ValidateAddress(advertise));
    return advertise;
  }
  if (identity.format != kMemberFormatMembership) return identity.address();
  return RaftLog::ReadOwnAddress(fs, LogOptionsOf(identity, JoinPath(folder, "log")));
}

absl::Status RecoverMember(
    FileSystem& fs, const std::string& folder, absl::string_view service,
    const std::string& advertise,
    const std::function<std::unique_ptr<StateMachine>(const MemberIdentity&)>& make_machine,
    const ImageRewriter& rewrite) {
  if (!advertise.empty()) RETURN_IF_ERROR(ValidateAddress(advertise));
  ASSIGN_OR_RETURN(const std::unique_ptr<MemberFolder> member,
                   MemberFolder::Open(fs, folder, service));
  RaftLogOptions options = LogOptionsOf(member->identity(), member->log_folder());
  options.advertise = advertise;
  return RaftLog::ForceLoneVoter(fs, options, *make_machine(member->identity()), rewrite);
}

absl::Status CheckRecoveryNeeded(FileSystem& fs, const std::string& folder,
                                 absl::string_view service, const std::string& cluster_id) {
  constexpr absl::Duration kProbeTimeout = absl::Seconds(2);
  ASSIGN_OR_RETURN(const std::unique_ptr<MemberFolder> member,
                   MemberFolder::Open(fs, folder, service));
  if (cluster_id != member->identity().cluster_id) {
    return InvalidArgument(absl::StrCat(
        "recovery removes all other members and can lose the latest writes; to confirm, pass "
        "--cluster-id ",
        member->identity().cluster_id));
  }
  ASSIGN_OR_RETURN(const v1::GetMembersResponse group, ReadStoredMembers(fs, folder));
  size_t voters = 0;
  size_t responding = 0;
  for (const v1::GroupMember& voter : group.members()) {
    if (!voter.voter()) continue;
    ++voters;
    if (voter.node_id() == group.node_id() ||
        (!voter.address().empty() && AskHealth(voter.address(), "", kProbeTimeout).ok())) {
      ++responding;
    }
  }
  if (2 * responding <= voters) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat(responding, " of ", voters,
                   " voters are available, so the group needs no recovery: start this member"));
}

}  // namespace ballast
