// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <set>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"

namespace ballast::gateway_rpc {

// Keeps calls that wait from using up a service's limit: transfers get three quarters of it, and
// one share half. The empty share, of certificates, has no limit of its own. Thread-safe.
class CallShares {
 public:
  explicit CallShares(size_t calls_max) : calls_max_(calls_max) {}

  // After true, call Leave with the same arguments.
  bool TryEnter(const std::string& share, bool is_transfer) {
    const absl::MutexLock lock(&mu_);
    if (is_transfer && transfers_ >= calls_max_ * 3 / 4) return false;
    if (!share.empty() && shares_.count(share) >= calls_max_ / 2) return false;
    if (is_transfer) ++transfers_;
    shares_.insert(share);
    return true;
  }
  void Leave(const std::string& share, bool is_transfer) {
    const absl::MutexLock lock(&mu_);
    if (is_transfer) --transfers_;
    shares_.erase(shares_.find(share));
  }

 private:
  const size_t calls_max_;
  absl::Mutex mu_;
  size_t transfers_ ABSL_GUARDED_BY(mu_) = 0;
  std::multiset<std::string> shares_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::gateway_rpc
