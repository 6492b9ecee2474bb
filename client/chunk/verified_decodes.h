// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_set.h"
#include "absl/synchronization/mutex.h"

namespace ballast::client {

// Missing fragments that were decoded as a whole and had their checksum, each with the parity fragments that
// were used (DecodeSets::ParityOf). Fragments never change, so any range of such a decode is right too.
// Bounded: it forgets everything when it is full. Thread-safe.
class VerifiedDecodes {
 public:
  void Add(uint64_t fragment_handle, uint32_t parity) {
    absl::MutexLock lock(&mu_);
    if (known_.size() >= kEntriesMax) known_.clear();
    known_.emplace(fragment_handle, parity);
  }

  bool Contains(uint64_t fragment_handle, uint32_t parity) const {
    absl::MutexLock lock(&mu_);
    return known_.contains({fragment_handle, parity});
  }

 private:
  static constexpr size_t kEntriesMax = 65536;

  mutable absl::Mutex mu_;
  absl::flat_hash_set<std::pair<uint64_t, uint32_t>> known_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::client
