// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "common/env/steady_condition.h"

namespace ballast::s3::vault {

// A circuit breaker, so that a server that hangs occupies at most one request's thread. Thread-safe.
class Gate {
 public:
  explicit Gate(std::string entry) : entry_(std::move(entry)) {}

  // Runs one call at a time. UNAVAILABLE without running it during an outage, or once the call ahead
  // has taken 2 seconds.
  absl::Status Run(absl::FunctionRef<absl::Status()> call);
  // UNAVAILABLE begins an outage of length `pause`, and any other result ends it.
  void Report(const absl::Status& result, absl::Duration pause);

 private:
  absl::Status Enter();

  const std::string entry_;
  absl::Mutex mu_;
  SteadyCondition left_;
  std::optional<SteadyTime> busy_since_ ABSL_GUARDED_BY(mu_);
  absl::Status outage_ ABSL_GUARDED_BY(mu_);
  SteadyTime retry_at_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3::vault
