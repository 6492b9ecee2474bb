// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "client/master/retry_loop.h"
#include "client/master/writer_scope.h"
#include "common/env/optional_thread.h"

namespace ballast::client {

inline constexpr size_t kParallelCallsMax = 16;

// Runs call(i) for each i < count, with the WriterScope and RetryScope of this thread. Concurrent calls to the masters
// share their round trips and syncs. After a failure no further call begins, and the lowest one's error is returned.
inline absl::Status CallInParallel(size_t count, absl::FunctionRef<absl::Status(int i)> call,
                                   size_t threads_max = kParallelCallsMax) {
  const v1::Writer writer = WriterScope::Current();
  const RetryScope* const retries = RetryScope::Current();
  std::vector<absl::Status> outcomes(count);
  std::atomic<bool> failed = false;
  const auto call_one = [&](size_t i) {
    if (failed) return;
    const WriterScope same_writer(writer);
    const RetryScope same_retries(retries);
    outcomes[i] = call(static_cast<int>(i));
    if (!outcomes[i].ok()) failed = true;
  };
  RunInParallel(count, call_one, threads_max);
  return failed ? *std::ranges::find(outcomes, false, &absl::Status::ok) : absl::OkStatus();
}

}  // namespace ballast::client
