// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "common/base/byte_units.h"

namespace ballast {

// A cache of key ranges that a scan can skip. Both ends of a range are inclusive. When it is full,
// ranges can only grow. Scans are numbered in the order of the states that they read, and none is
// told what a later one has found. Thread-safe.
class KeyRanges {
 public:
  // Joins it with those that it overlaps.
  void Add(std::string first, std::string last, uint64_t scan) {
    const absl::MutexLock lock(&mu_);
    const size_t before = bytes_;
    auto it = by_last_.lower_bound(first);
    // A known range keeps its number, so that concurrent scans can still use it.
    if (it != by_last_.end() && it->second.first <= first && last <= it->first) return;
    while (it != by_last_.end() && it->second.first <= last) {
      first = std::min(first, it->second.first);
      scan = std::max(scan, it->second.scan);
      last = std::max(last, it->first);
      bytes_ -= kEntryBytes + it->first.size() + it->second.first.size();
      it = by_last_.erase(it);
    }
    if (bytes_ == before && bytes_ > kBytesMax) return;
    bytes_ += kEntryBytes + first.size() + last.size();
    by_last_.emplace(std::move(last), Range{std::move(first), scan});
  }

  // The last key of the range that contains `key`.
  std::optional<std::string> LastOf(absl::string_view key, uint64_t scan) const {
    const absl::MutexLock lock(&mu_);
    const auto it = by_last_.lower_bound(key);
    if (it == by_last_.end() || key < it->second.first || scan < it->second.scan)
      return std::nullopt;
    return it->first;
  }

 private:
  struct Range {
    std::string first;
    uint64_t scan = 0;
  };

  static constexpr size_t kBytesMax = MiB(4);
  static constexpr size_t kEntryBytes = 128;

  mutable absl::Mutex mu_;
  std::map<std::string, Range, std::less<>> by_last_ ABSL_GUARDED_BY(mu_);
  size_t bytes_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace ballast
