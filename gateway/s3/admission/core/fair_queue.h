// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "common/base/byte_units.h"
#include "gateway/s3/admission/core/lane_entry.h"

namespace ballast::s3 {

// A transfer keeps its slot for at least this many bytes.
inline constexpr uint64_t kTurnBytes = MiB(16);

// Self-clocked fair queueing: shares that have entries are served equal numbers of bytes, and each
// share in the order of arrival. Pure; does not own the entries.
class FairQueue {
 public:
  void Push(LaneEntry& entry);
  // Null if it is empty.
  LaneEntry* Front() const;
  // Removes Front(), and charges its share.
  void Pop();
  // False if it is not there.
  bool Remove(LaneEntry& entry);

  // The newest entry that has not begun, of the longest share with more than `length` entries.
  LaneEntry* FindExcess(size_t length) const;
  size_t LengthOf(const std::string& share) const;
  std::map<std::string, size_t> Lengths() const;
  size_t size() const { return size_; }

 private:
  struct Share {
    uint64_t start = 0;              // the virtual time from which its first entry is served
    std::deque<LaneEntry*> entries;  // not empty

    uint64_t Finish() const;
  };

  std::map<std::string, Share> shares_;
  uint64_t virtual_time_ = 0;
  size_t size_ = 0;
};

}  // namespace ballast::s3
