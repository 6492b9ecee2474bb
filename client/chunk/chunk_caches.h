// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/synchronization/mutex.h"

namespace ballast {
class FrameIndex;
}  // namespace ballast

namespace ballast::client {

// The indexes of compressed chunks, by handle, so that a further range takes one read.
// Bounded: it forgets everything when it is full. Thread-safe.
class FrameIndexes {
 public:
  void Add(uint64_t handle, std::shared_ptr<const FrameIndex> index, size_t index_bytes) {
    absl::MutexLock lock(&mu_);
    if (bytes_ >= kBytesMax) {
      known_.clear();
      bytes_ = 0;
    }
    known_[handle] = std::move(index);
    bytes_ += index_bytes + kEntryOverheadBytes;
  }

  // Null if it is not known.
  std::shared_ptr<const FrameIndex> Find(uint64_t handle) const {
    absl::MutexLock lock(&mu_);
    const auto found = known_.find(handle);
    return found == known_.end() ? nullptr : found->second;
  }

 private:
  static constexpr size_t kBytesMax = size_t{2} << 20;
  static constexpr size_t kEntryOverheadBytes = 128;

  mutable absl::Mutex mu_;
  absl::flat_hash_map<uint64_t, std::shared_ptr<const FrameIndex>> known_ ABSL_GUARDED_BY(mu_);
  size_t bytes_ ABSL_GUARDED_BY(mu_) = 0;
};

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
