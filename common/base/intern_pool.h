// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"

namespace ballast {

// Keeps one copy of equal values for as long as any is in use. Callers cannot observe each other
// through it. Thread-safe. It must outlive what it returns.
template <typename Value>
class InternPool {
 public:
  // Requires: values with the same `encoding` are equal.
  std::shared_ptr<const Value> Intern(const std::string& encoding, const Value& value) {
    absl::MutexLock lock(&mu_);
    std::weak_ptr<const Value>& known = values_[encoding];
    if (auto shared = known.lock()) return shared;
    std::shared_ptr<const Value> shared(new Value(value), [this, encoding](const Value* unused) {
      delete unused;
      Forget(encoding);
    });
    known = shared;
    return shared;
  }

 private:
  void Forget(const std::string& encoding) {
    absl::MutexLock lock(&mu_);
    const auto it = values_.find(encoding);
    if (it != values_.end() && it->second.expired()) values_.erase(it);
  }

  absl::Mutex mu_;
  std::map<std::string, std::weak_ptr<const Value>> values_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast
