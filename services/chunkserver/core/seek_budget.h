// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "absl/time/time.h"

namespace ballast::chunkserver {

// Limits a background walk to a share of a disk's seeks while clients use the disk.
//
// A walk has one request in flight, so the time that a step takes is what its seeks cost: 8 ms each on a hard
// disk, next to nothing on an SSD. The time includes waiting behind clients, so a busier disk gives the walk
// fewer seeks. Concurrency: none. Pure.
class SeekBudget {
 public:
  // A pause is never longer, so that a disk that hung once does not stop the walk.
  static constexpr absl::Duration kPauseMax = absl::Seconds(5);

  // The walk gets one in `parts` of the disk's time.
  explicit SeekBudget(int parts) : parts_(parts) {}

  // The pause after a step that took `busy`. `requests`: a count of all reads and writes of the disk's
  // chunks so far. There is no pause if that has not changed since the previous step.
  absl::Duration PauseAfter(absl::Duration busy, uint64_t requests);

 private:
  const int parts_;
  uint64_t requests_ = 0;
};

}  // namespace ballast::chunkserver
