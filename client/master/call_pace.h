// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/base/delay_estimator.h"
#include "common/base/steady_time.h"
#include "common/rpc/peers/patience.h"

namespace ballast::client {

// How slow the cluster is for one client. Only calls that succeed count, so a server that hangs
// lengthens no timeout. Thread-safe.
class CallPace {
 public:
  void OnSuccess(SteadyTime begin, SteadyTime now) {
    if (now - begin < kUsual) return;
    absl::MutexLock lock(&mu_);
    delays_.Record(now - begin, now.SinceOrigin());
  }

  // The factor, at least 1, for timeouts that were chosen for a quiet cluster.
  double Factor(SteadyTime now) const {
    absl::MutexLock lock(&mu_);
    const absl::Duration timeout = TimeoutFor(kQuiet, delays_.Get(now.SinceOrigin()), kLongest);
    return absl::FDivDuration(std::max(timeout, AdaptedTimeout(kQuiet)), kQuiet);
  }

 private:
  static constexpr absl::Duration kUsual = absl::Milliseconds(100);
  static constexpr absl::Duration kQuiet = absl::Seconds(1);
  static constexpr absl::Duration kLongest = absl::Seconds(20);

  mutable absl::Mutex mu_;
  DelayEstimator delays_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::client
