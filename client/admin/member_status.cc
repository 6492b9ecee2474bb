// SPDX-License-Identifier: Apache-2.0
#include "client/admin/member_status.h"

#include <map>
#include <ranges>
#include <utility>

#include "absl/algorithm/container.h"
#include "common/env/optional_thread.h"
#include "common/rpc/peers/patience.h"
#include "protos/membership_service.pb.h"

namespace ballast::client {
namespace {

constexpr absl::Duration kAskTimeout = absl::Seconds(2);
// For a member that was too slow for that, but is heard by its group.
constexpr absl::Duration kAskAgainTimeout = absl::Seconds(8);

// Fills in the status of each, all at the same time.
template <typename Request, typename Member>
void AskEach(MasterApi& api, std::vector<Member>& members, Cancellation* cancel,
             absl::Duration timeout = AdaptedTimeout(kAskTimeout)) {
  RunInParallel(members.size(), [&](size_t i) {
    Member& member = members[i];
    typename decltype(member.status)::value_type response;
    const absl::Status status = api.Run(member.address, CallContext{timeout, cancel},
                                        MakeCall<Request>(Request(), &response));
    member.status = status.ok() ? decltype(member.status)(std::move(response)) : status;
  });
}

std::vector<ControllerStatus> AskControllersAt(MasterApi& api,
                                               const std::vector<std::string>& addresses,
                                               Cancellation* cancel) {
  std::vector<ControllerStatus> controllers;
  for (const std::string& address : addresses) {
    controllers.push_back({address, absl::UnknownError("not asked")});
  }
  AskEach<v1::GetControllerStatusRequest>(api, controllers, cancel);
  return controllers;
}

// Asks those again that timed out although `listed` shows that they are alive. Returns whether the
// leader is among those that respond now.
template <typename Request, typename Member>
bool AskSlowAgain(MasterApi& api, std::vector<Member>& group, const v1::GetMembersResponse& listed,
                  Cancellation* cancel) {
  std::vector<Member> slow;
  for (const Member& member : group) {
    const auto responds = [&](const v1::GroupMember& entry) {
      return entry.address() == member.address && entry.responds();
    };
    if (absl::IsDeadlineExceeded(member.status.status()) &&
        (member.address == listed.leader_address() || absl::c_any_of(listed.members(), responds))) {
      slow.push_back(member);
    }
  }
  AskEach<Request>(api, slow, cancel, kAskAgainTimeout);
  for (const Member& asked : slow) {
    std::ranges::find(group, asked.address, &Member::address)->status = asked.status;
  }
  return LeaderOf(absl::MakeConstSpan(slow)) != nullptr;
}

// AskRoles for one group. `blank` is what an added member starts as.
template <typename Request, typename Member>
void AskRolesOfGroup(MasterApi& api, std::vector<Member>& group, const Member& blank,
                     Cancellation* cancel) {
  const Member* informant = LeaderOf(absl::MakeConstSpan(group));
  for (const Member& member : group) {
    if (informant == nullptr && member.status.ok()) informant = &member;
  }
  v1::GetMembersResponse listed;
  if (informant == nullptr ||
      !api.Run(informant->address, CallContext{AdaptedTimeout(kAskTimeout), cancel},
               MakeCall<v1::GetMembersRequest>(v1::GetMembersRequest(), &listed))
           .ok() ||
      listed.members().empty()) {
    return;
  }
  for (Member& member : group) member.role = MemberRole::kSpare;
  std::vector<Member> missing;
  for (const v1::GroupMember& entry : listed.members()) {
    // One that responds is known by its id, since it may have been reached under another name.
    const auto known = absl::c_find_if(group, [&](const Member& member) {
      return member.status.ok() ? member.status->node_id() == entry.node_id()
                                : member.address == entry.address();
    });
    if (known == group.end()) missing.emplace_back(blank).address = entry.address();
    (known == group.end() ? missing.back() : *known).role =
        entry.voter() ? MemberRole::kVoter : MemberRole::kLearner;
  }
  AskEach<Request>(api, missing, cancel);
  group.insert(group.end(), missing.begin(), missing.end());
  if (!AskSlowAgain<Request>(api, group, listed, cancel)) return;
  // Only the leader knows which followers respond.
  v1::GetMembersResponse led;
  const absl::Status asked =
      api.Run(LeaderOf(absl::MakeConstSpan(group))->address, CallContext{kAskAgainTimeout, cancel},
              MakeCall<v1::GetMembersRequest>(v1::GetMembersRequest(), &led));
  if (asked.ok()) AskSlowAgain<Request>(api, group, led, cancel);
}

}  // namespace

const char* MemberRoleName(MemberRole role) {
  return role == MemberRole::kVoter ? "voter" : role == MemberRole::kLearner ? "learner" : "spare";
}

void AskRoles(MasterApi& api, std::vector<MemberStatus>& members, Cancellation* cancel) {
  std::vector<MemberStatus> all;
  for (const absl::Span<const MemberStatus> listed : ByGroup(members)) {
    std::vector<MemberStatus> group(listed.begin(), listed.end());
    for (MemberStatus& member : group) {
      if (member.status.ok() && member.status->group_id() != 0 &&
          member.status->group_id() != member.group) {
        member.status =
            absl::UnavailableError("a master of another group responds at this address");
      }
    }
    AskRolesOfGroup<v1::GetGroupStatusRequest>(
        api, group, {listed.front().group, "", absl::UnknownError("not asked")}, cancel);
    all.insert(all.end(), group.begin(), group.end());
  }
  members = std::move(all);
}

void AskRoles(MasterApi& api, std::vector<ControllerStatus>& controllers, Cancellation* cancel) {
  AskRolesOfGroup<v1::GetControllerStatusRequest>(api, controllers,
                                                  {"", absl::UnknownError("not asked")}, cancel);
}

std::vector<MemberStatus> AskMasters(MasterApi& api, const v1::Configuration& configuration,
                                     Cancellation* cancel) {
  std::vector<MemberStatus> members;
  for (const v1::GroupInfo& group : configuration.groups()) {
    for (const v1::MasterAddress& master : group.masters()) {
      members.push_back({group.group_id(), master.address(), absl::UnknownError("not asked")});
    }
  }
  AskEach<v1::GetGroupStatusRequest>(api, members, cancel);
  return members;
}

std::vector<ControllerStatus> AskControllers(MasterApi& api, const std::vector<std::string>& known,
                                             Cancellation* cancel) {
  std::vector<ControllerStatus> asked = AskControllersAt(api, known, cancel);
  std::map<uint32_t, std::string> all;  // as the controllers know each other
  for (const ControllerStatus& controller : asked) {
    if (controller.status.ok()) {
      for (const v1::ControllerAddress& member : controller.status->members()) {
        all[member.node_id()] = member.address();
      }
    }
  }
  if (all.empty()) {
    return asked;
  }
  // Who answers is known by its node id: we may have reached it under another name.
  const auto find = [&asked](uint32_t node, const std::string& address) {
    return std::find_if(asked.begin(), asked.end(), [&](const ControllerStatus& controller) {
      return controller.status.ok() ? controller.status->node_id() == node
                                    : controller.address == address;
    });
  };
  std::vector<std::string> unnamed;
  for (const auto& [node, address] : all) {
    if (find(node, address) == asked.end()) {
      unnamed.push_back(address);
    }
  }
  asked.append_range(AskControllersAt(api, unnamed, cancel));
  std::vector<ControllerStatus> controllers;
  for (const auto& [node, address] : all) {
    const auto found = find(node, address);
    controllers.push_back(
        {address, absl::UnavailableError("a different controller responds at this address")});
    if (found != asked.end()) {
      controllers.back().status = found->status;
    }
  }
  // Without a voter, only a learner can name the members and their machines.
  const auto responds = [](const ControllerStatus& one) { return one.status.ok(); };
  if (absl::c_none_of(controllers, responds))
    controllers.push_back(*absl::c_find_if(asked, responds));
  return controllers;
}

std::vector<absl::Span<const MemberStatus>> ByGroup(const std::vector<MemberStatus>& members) {
  std::vector<absl::Span<const MemberStatus>> groups;
  const auto same_group = [](const auto& a, const auto& b) { return a.group == b.group; };
  for (const auto group : std::views::chunk_by(members, same_group)) {
    groups.emplace_back(&group.front(), group.size());
  }
  return groups;
}

}  // namespace ballast::client
