// SPDX-License-Identifier: Apache-2.0
#include "common/raft/membership_rules.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/error.h"

namespace ballast {
namespace {

using ChangeRequest = v1::ChangeMembersRequest;

absl::Status CheckAddressIsFree(const Membership& current, const ChangeRequest& request) {
  RETURN_IF_ERROR(ValidateAddress(request.address()));
  for (const auto& [node, member] : current.members) {
    if (node.value() != request.node_id() && member.address == request.address()) {
      return InvalidArgument(
          absl::StrCat(request.address(), " is the address of member ", node.value()));
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<Membership> WithChange(Membership next, const ChangeRequest& request) {
  const NodeId node(request.node_id());
  const bool needs_member = request.change() != ChangeRequest::CHANGE_ADD_LEARNER &&
                            request.change() != ChangeRequest::CHANGE_REMOVE;
  if (node == NodeId()) return InvalidArgument("node ids start at 1");
  if (needs_member && !next.Has(node)) {
    return InvalidArgument(absl::StrCat("node ", node.value(), " is not a member"));
  }
  switch (request.change()) {
    case ChangeRequest::CHANGE_ADD_LEARNER:
      RETURN_IF_ERROR(CheckAddressIsFree(next, request));
      if (next.Has(node) && next.AddressOf(node) != request.address()) {
        return InvalidArgument(
            absl::StrCat("node ", node.value(), " is already a member, at ", next.AddressOf(node)));
      }
      next.members[node].address = request.address();
      break;
    case ChangeRequest::CHANGE_SET_ADDRESS:
      RETURN_IF_ERROR(CheckAddressIsFree(next, request));
      next.members[node].address = request.address();
      break;
    case ChangeRequest::CHANGE_PROMOTE:
      next.members[node].role = Membership::Role::kVoter;
      break;
    case ChangeRequest::CHANGE_DEMOTE:
      next.members[node].role = Membership::Role::kLearner;
      break;
    case ChangeRequest::CHANGE_REMOVE:
      next.members.erase(node);
      break;
    default:
      return InvalidArgument("unknown membership change");
  }
  if (next.members.size() > kGroupMembersMax || next.VoterCount() > kGroupVotersMax) {
    return InvalidArgument(absl::StrCat("a group has at most ", kGroupMembersMax, " members and ",
                                        kGroupVotersMax, " voters: remove one first"));
  }
  return next;
}

}  // namespace

absl::StatusOr<Membership> PlanMembershipChange(const Membership& current,
                                                const v1::ChangeMembersRequest& request,
                                                const MemberProgress& progress) {
  ASSIGN_OR_RETURN(Membership next, WithChange(current, request));
  if (next == current) return next;
  if (request.has_expected_version() && request.expected_version() != current.version) {
    return MakeError(v1::REASON_VERSION_MISMATCH,
                     absl::StrCat("the membership is at version ", current.version, ", not ",
                                  request.expected_version()));
  }
  const NodeId node(request.node_id());
  if (next.IsVoter(node) && !current.IsVoter(node) && !progress.caught_up.contains(node)) {
    return NotReadyError(absl::StrCat("node ", node.value(), " has not caught up with the log"),
                         absl::Milliseconds(100));
  }
  RETURN_IF_ERROR(CheckMajorityResponds(next, progress));
  return next;
}

absl::Status CheckMajorityResponds(const Membership& next, const MemberProgress& progress) {
  const size_t voters = next.VoterCount();
  const size_t responding = std::count_if(progress.responding.begin(), progress.responding.end(),
                                          [&next](NodeId node) { return next.IsVoter(node); });
  if (responding > voters / 2) return absl::OkStatus();
  return MakeError(v1::REASON_UNSAFE_CHANGE,
                   voters == 0 ? std::string("the group would have no voter")
                               : absl::StrCat("only ", responding, " of the resulting ", voters,
                                              " voters respond, which is not a majority"));
}

v1::GetMembersResponse DescribeMembership(const Membership& membership) {
  v1::GetMembersResponse response;
  response.set_version(membership.version);
  for (const auto& [node, member] : membership.members) {
    v1::GroupMember& described = *response.add_members();
    described.set_node_id(node.value());
    described.set_address(member.address);
    described.set_voter(member.role == Membership::Role::kVoter);
  }
  return response;
}

}  // namespace ballast
