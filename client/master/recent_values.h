// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "client/master/cache_age.h"
#include "common/base/steady_time.h"

namespace ballast::client {

// What small records of the cluster said when they were last read: each is believed for a second. Bounded,
// since anybody may ask for names that do not exist. Thread-safe.
template <typename Value>
class RecentValues {
 public:
  // None: read it anew.
  std::optional<Value> Find(absl::string_view name, SteadyTime now) {
    absl::MutexLock lock(&mu_);
    const auto found = values_.find(name);
    return found != values_.end() && CacheAge::IsValid(found->second.first, now)
               ? std::optional<Value>(found->second.second)
               : std::nullopt;
  }
  // `asked_at`: before it was read.
  void Keep(absl::string_view name, SteadyTime asked_at, const Value& value) {
    absl::MutexLock lock(&mu_);
    if (values_.size() >= kValuesMax) {
      values_.clear();
    }
    values_.insert_or_assign(std::string(name), std::make_pair(asked_at + CacheAge::kMax, value));
  }
  void Forget(const std::string& name) {
    absl::MutexLock lock(&mu_);
    values_.erase(name);
  }

 private:
  static constexpr size_t kValuesMax = 10'000;

  absl::Mutex mu_;
  std::map<std::string, std::pair<SteadyTime, Value>, std::less<>> values_
      ABSL_GUARDED_BY(mu_);  // until then it is believed
};

}  // namespace ballast::client
