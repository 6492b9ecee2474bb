// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <utility>

#include "absl/time/time.h"
#include "client/public/options.h"

namespace ballast::client {

// While it exists, the calls of this thread that have the limits `usual` retry for `total` instead. A shared
// client can thus work with the time limit of each of its callers. The innermost scope counts.
class RetryScope {
 public:
  RetryScope(const RetryLimits& usual, absl::Duration total)
      : usual_(usual), total_(total), outer_(std::exchange(current_, this)) {}
  // Continues the Current() of another thread, which outlives this scope.
  explicit RetryScope(const RetryScope* other) : outer_(std::exchange(current_, other)) {}
  ~RetryScope() { current_ = outer_; }
  RetryScope(const RetryScope&) = delete;
  RetryScope& operator=(const RetryScope&) = delete;

  // Null outside any scope.
  static const RetryScope* Current() { return current_; }

  // The limits that a call with `limits` has on this thread.
  static RetryLimits Apply(RetryLimits limits) {
    if (current_ != nullptr && limits.total == current_->usual_.total &&
        limits.total_if_slow == current_->usual_.total_if_slow) {
      limits.total = current_->total_;
      limits.total_if_slow = absl::ZeroDuration();
      limits.space_wait.reset();
    }
    return limits;
  }

 private:
  static inline thread_local const RetryScope* current_ = nullptr;

  const RetryLimits usual_ = {};
  const absl::Duration total_ = absl::ZeroDuration();
  const RetryScope* const outer_;
};

}  // namespace ballast::client
