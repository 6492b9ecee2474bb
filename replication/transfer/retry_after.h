// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/base/thread_annotations.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "common/base/steady_time.h"

namespace ballast::s3::importer {

// The longest pause while somebody waits for a response, and the longest in a transfer.
inline constexpr absl::Duration kInteractivePauseMax = absl::Seconds(10);
inline constexpr absl::Duration kTransferPauseMax = absl::Minutes(5);

// The delay in a Retry-After header; zero if it is malformed or past. A date counts from the
// response's Date header, because clocks differ, and from `now` if there is none. Pure.
absl::Duration ParseRetryAfter(absl::string_view value, absl::string_view date, absl::Time now);

// The time for which a store has asked to get no requests. Thread-safe.
class RequestedPause {
 public:
  explicit RequestedPause(absl::Duration limit) : limit_(limit) {}

  // Never shortens it.
  void Extend(absl::Duration delay, SteadyTime now);
  void End();
  absl::Duration Remaining(SteadyTime now) const;

 private:
  const absl::Duration limit_;
  mutable absl::Mutex mu_;
  SteadyTime until_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3::importer
