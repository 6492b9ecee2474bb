// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <thread>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "client/client.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/lifecycle_rules.h"

namespace ballast::s3 {

// Carries the rules of all buckets out, at the start and once an hour, on a thread of its own. Several of
// these before one cluster do the same work side by side, which does no harm.
class Lifecycle {
 public:
  Lifecycle(client::Client& client, Buckets& buckets)
      : client_(client), buckets_(buckets), thread_([this] { Run(); }) {}
  ~Lifecycle() {
    stop_.Cancel();
    thread_.join();
  }

  // One round, as of `now`.
  absl::Status Sweep(absl::Time now);

 private:
  void Run();
  absl::Status SweepBucket(const Bucket& bucket, const LifecycleRule& rule, absl::Time now);

  client::Client& client_;
  Buckets& buckets_;
  client::Cancellation stop_;
  std::thread thread_;  // last: it uses all of the others
};

}  // namespace ballast::s3
