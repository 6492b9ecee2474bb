// SPDX-License-Identifier: Apache-2.0
#include "client/master/cluster_follower.h"

#include <utility>

#include "common/base/status_macros.h"

namespace ballast::client {
namespace {

constexpr absl::Duration kPause = absl::Seconds(1);
constexpr uint32_t kWatchWaitMs = 10'000;

}  // namespace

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
