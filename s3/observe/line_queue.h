// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "common/env/steady_condition.h"

namespace ballast::s3 {

// A bounded buffer between the threads of requests and one consumer that may be slow. Lines that do
// not fit are dropped, and the consumer gets a "lines_lost" line in their place. Thread-safe.
class LineQueue {
 public:
  explicit LineQueue(size_t bytes_max) : bytes_max_(bytes_max) {}

  // Never waits for the consumer.
  void Push(absl::string_view line);
  // All queued lines. If there are none, waits for `timeout` or until the queue is closed.
  std::string Take(absl::Duration timeout);

  void Close();
  // Returns whether the queue is closed.
  bool WaitUntilClosed(absl::Duration timeout);

 private:
  const size_t bytes_max_;
  absl::Mutex mu_;
  SteadyCondition changed_;
  std::string lines_ ABSL_GUARDED_BY(mu_);
  uint64_t lost_ ABSL_GUARDED_BY(mu_) = 0;  // all of them were pushed after `lines_`
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace ballast::s3
