// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <thread>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "client/client.h"
#include "common/base/steady_time.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/lifecycle_rules.h"

namespace ballast::s3 {

// Applies the rules of all buckets, at the start and then after each interval, on a thread of its own. Several of
// these in one cluster do the same work, which does no harm. Only a bucket's current rules delete anything,
// and a bucket that fails does not affect the others.
class Lifecycle {
 public:
  Lifecycle(client::Client& client, Buckets& buckets, absl::Duration interval = absl::Hours(1))
      : client_(client), buckets_(buckets), interval_(interval), thread_([this] { Run(); }) {}
  ~Lifecycle() {
    stop_.Cancel();
    thread_.join();
  }

  // One round, as of `now` if that is plausible (model/expiry_clock.h). Returns the first failure.
  absl::Status Sweep(absl::Time now);

 private:
  void Run();
  // Compares `wall` with the time of earlier rounds, which is stored in the cluster.
  absl::StatusOr<absl::Time> ExpiryTime(absl::Time wall) ABSL_LOCKS_EXCLUDED(mu_);
  absl::Status SweepBucket(const std::string& name, absl::Time now);
  absl::Status ExpireObjects(const Bucket& bucket, const LifecycleRule& rule, absl::Time now);
  absl::Status ExpireUploads(const Bucket& bucket, const LifecycleRule& rule, absl::Time now);

  client::Client& client_;
  Buckets& buckets_;
  const absl::Duration interval_;
  client::Cancellation stop_;
  absl::Mutex mu_;
  absl::Time last_time_ ABSL_GUARDED_BY(mu_) = absl::InfinitePast();
  SteadyTime last_round_ ABSL_GUARDED_BY(mu_);
  std::thread thread_;  // last: it uses all of the others
};

}  // namespace ballast::s3
