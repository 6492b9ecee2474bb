// SPDX-License-Identifier: Apache-2.0
#include "client/master/group_leader.h"

#include <deque>
#include <set>
#include <utility>

#include "common/base/status_macros.h"
#include "common/rpc/peers/patience.h"
#include "common/rpc/unary_call.h"

namespace ballast::client {
namespace {

constexpr absl::Duration kGetMembersTimeout = absl::Seconds(1);
constexpr absl::Duration kChangeMembersTimeout = absl::Seconds(5);
constexpr absl::Duration kPause = absl::Seconds(1);
constexpr uint32_t kWatchWaitMs = 10'000;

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

ClusterFollower::ClusterFollower(std::vector<std::string> controllers, std::string cluster_id,
                                 RoutingCache& routing)
    : controller_({.addresses = std::move(controllers), .cluster_id = std::move(cluster_id)}),
      routing_(routing) {
  watch_.set_wait_ms(kWatchWaitMs);
  job_.Start({.name = "routing", .interval = kPause, .first_delay = kPause},
             [this] { return Follow(); });
}

ClusterFollower::~ClusterFollower() {
  controller_.Shutdown();
  job_.Stop();
}

absl::Status ClusterFollower::Follow() {
  ASSIGN_OR_RETURN(const auto current, controller_.Query(v1::QueryRequest()));
  routing_.Adopt(current).IgnoreError();
  watch_.set_after_config_version(current.configuration().version());
  auto news = controller_.Watch(watch_);
  // The registry is of no interest, but a Watch waits only if it names the current version.
  if (news.ok() && news->has_registry()) {
    watch_.set_registry_version(news->registry().version());
  }
  return absl::OkStatus();
}

}  // namespace ballast::client
