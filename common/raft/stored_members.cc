// SPDX-License-Identifier: Apache-2.0
#include "common/raft/stored_members.h"

#include "common/base/status_macros.h"
#include "common/raft/member_log.h"
#include "common/raft/membership_rules.h"
#include "common/raft/raft_log.h"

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
    const std::function<std::unique_ptr<StateMachine>(const MemberIdentity&)>& make_machine) {
  if (!advertise.empty()) RETURN_IF_ERROR(ValidateAddress(advertise));
  ASSIGN_OR_RETURN(const std::unique_ptr<MemberFolder> member,
                   MemberFolder::Open(fs, folder, service));
  RaftLogOptions options = LogOptionsOf(member->identity(), member->log_folder());
  options.advertise = advertise;
  return RaftLog::ForceLoneVoter(fs, options, *make_machine(member->identity()));
}

}  // namespace ballast
