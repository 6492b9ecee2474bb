// SPDX-License-Identifier: Apache-2.0
#include "client/master/group_leader.h"

#include <deque>
#include <set>

#include "common/rpc/patience.h"
#include "common/rpc/server_call.h"

namespace ballast::client {
namespace {

constexpr absl::Duration kGetMembersTimeout = absl::Seconds(1);
constexpr absl::Duration kChangeMembersTimeout = absl::Seconds(5);

}  // namespace

absl::StatusOr<v1::GetMembersResponse> GroupLeader::Members(
    const std::vector<std::string>& addresses) {
  std::deque<std::string> queue(addresses.begin(), addresses.end());
  queue.push_front(leader_);
  std::set<std::string> asked = {""};
  while (!queue.empty()) {
    const std::string address = queue.front();
    queue.pop_front();
    if (!asked.insert(address).second) continue;
    auto response = CallServer<v1::GetMembersResponse>(*channels_.Get(address), cluster_id_,
                                                       v1::GetMembersRequest(),
                                                       AdaptedTimeout(kGetMembersTimeout));
    if (!response.ok() || response->group_id() != group_id_.value_or(response->group_id()))
      continue;
    if (response->is_leader()) {
      leader_ = address;
      return response;
    }
    queue.push_front(response->leader_address());
  }
  leader_.clear();
  return absl::UnavailableError("the group has no leader");
}

absl::Status GroupLeader::Change(const v1::ChangeMembersRequest& request) {
  return CallServer<v1::ChangeMembersResponse>(*channels_.Get(leader_), cluster_id_, request,
                                               AdaptedTimeout(kChangeMembersTimeout))
      .status();
}

}  // namespace ballast::client
