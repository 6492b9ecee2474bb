// SPDX-License-Identifier: Apache-2.0
#include "client/master/shardctl_source.h"

#include <algorithm>

#include "absl/time/time.h"
#include "common/base/status_macros.h"
#include "common/rpc/patience.h"

namespace ballast::client {
namespace {

// No cancellation ends a refresh, so a cancelled call can wait this long.
constexpr absl::Duration kRefreshTimeMax = absl::Seconds(10);

}  // namespace

absl::StatusOr<v1::Configuration> ShardctlSource::CurrentConfiguration() {
  absl::ReleasableMutexLock lock(&mu_);
  const bool known = known_.configuration.version() != 0;
  lock.Release();
  return CurrentConfiguration(known ? std::min(refresh_limit_, kRefreshTimeMax)
                                    : absl::InfiniteDuration());
}

absl::StatusOr<v1::Configuration> ShardctlSource::CurrentConfiguration(absl::Duration limit) {
  auto response = controller_.Query(v1::QueryRequest(), std::min(limit, Limit()));
  KnownCluster known;
  {
    absl::MutexLock lock(&mu_);
    answers_ = response.ok();
    if (response.ok()) {
      moving_.assign(response->moving().begin(), response->moving().end());
      *known_.facts.mutable_controllers() = response->controllers();
    }
    if (response.ok() && response->configuration().version() > 0) {
      known_.configuration = response->configuration();
    } else if (!response.ok() && known_.configuration.version() == 0) {
      // It fell silent after it had said which cluster it is: as if it had not answered at all.
      const auto before = memory_.Recall(controllers_);
      if (before.has_value() && before->facts.cluster_id() == known_.facts.cluster_id()) {
        known_.configuration = before->configuration;
      }
    }
    known = known_;
  }
  if (known.configuration.version() == 0) {
    RETURN_IF_ERROR(response.status());
  } else if (response.ok()) {
    memory_.Keep(controllers_, known);
  }
  // Without an answer still right, nearly always; masters say so if it is not.
  return std::move(known.configuration);
}

absl::StatusOr<v1::Registry> ShardctlSource::CurrentRegistry(absl::Duration limit) {
  auto response = controller_.Watch(v1::WatchRequest(), std::min(limit, Limit()));
  {
    absl::MutexLock lock(&mu_);
    answers_ = response.ok();
  }
  RETURN_IF_ERROR(response.status());
  return std::move(*response->mutable_registry());
}

std::vector<v1::MovingShard> ShardctlSource::MovingShards() {
  absl::MutexLock lock(&mu_);
  return moving_;
}

absl::Duration ShardctlSource::Limit() {
  absl::MutexLock lock(&mu_);
  return answers_ || known_.configuration.version() == 0 ? absl::InfiniteDuration()
                                                         : AdaptedTimeout(kControllerWait);
}

}  // namespace ballast::client
