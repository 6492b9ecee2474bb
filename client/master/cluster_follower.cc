// SPDX-License-Identifier: Apache-2.0
#include "client/master/cluster_follower.h"

#include <utility>

namespace ballast::client {
namespace {

constexpr absl::Duration kPause = absl::Seconds(1);
constexpr uint32_t kWatchWaitMs = 10'000;

}  // namespace

ClusterFollower::ClusterFollower(std::vector<std::string> controllers, std::string cluster_id,
                                 RoutingCache& routing)
    : controller_({.addresses = std::move(controllers), .cluster_id = std::move(cluster_id)}),
      routing_(routing),
      thread_([this] { Run(); }) {}

ClusterFollower::~ClusterFollower() {
  {
    absl::MutexLock lock(&mu_);
    stopped_ = true;
    stopping_.NotifyAll();
  }
  controller_.Shutdown();
  thread_.join();
}

bool ClusterFollower::Pause(absl::Duration pause) {
  absl::MutexLock lock(&mu_);
  return !stopping_.WaitFor(mu_, pause,
                            [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return stopped_; });
}

void ClusterFollower::Run() {
  v1::WatchRequest watch;
  watch.set_wait_ms(kWatchWaitMs);
  while (Pause(kPause)) {
    const auto current = controller_.Query(v1::QueryRequest());
    if (!current.ok()) {
      continue;
    }
    routing_.Adopt(*current).IgnoreError();
    watch.set_after_config_version(current->configuration().version());
    auto news = controller_.Watch(watch);
    // The registry is of no interest, but a Watch waits only if it names the current version.
    if (news.ok() && news->has_registry()) {
      watch.set_registry_version(news->registry().version());
    }
  }
}

}  // namespace ballast::client
