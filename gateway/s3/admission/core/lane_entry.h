// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/time/time.h"
#include "common/base/steady_time.h"

namespace ballast::s3 {

// One request, as a lane sees it. It must not move while it is in one.
struct LaneEntry {
  // Set by its owner.
  std::string share;   // empty: no access key is known
  uint64_t bytes = 0;  // UINT64_MAX: unknown
  bool is_upload = false;
  bool pins_memory = false;  // for long, without turns or a release: a long copy, a parsed body
  double weight = 1;         // against the limit; a multiple of 1/8, so that sums are exact
  uint64_t memory_bytes = 0;
  bool release_spools = false;  // then its turn does not end yet

  enum class Phase {
    kOutside,   // not arrived, refused or finished
    kQueued,    // waits for its first turn
    kRunning,   // holds a slot
    kPaused,    // proceeds at the pace of a slow client, without a slot
    kResuming,  // waits for a further turn, and is never refused
  };
  enum class Memory { kNone, kHeld, kReleasing, kReleased };

  // Set by the lane.
  Phase phase = Phase::kOutside;
  Memory memory = Memory::kNone;
  bool release_failed = false;
  SteadyTime release_tried;
  bool stalled = false;  // runs, but its weight no longer counts
  bool slow = false;     // its client was slow in the last step
  bool awaits_client = false;
  bool turn_due = false;  // it has moved the bytes of a turn
  uint64_t moved_bytes = 0;
  SteadyTime changed;       // its last admission, or start or end of a wait
  SteadyTime turn_begun;    // its last admission
  SteadyTime memory_taken;  // when `memory` became kHeld
  // A step judges the client, and a sample the store.
  uint64_t step_bytes = 0;
  absl::Duration step_wait;
  SteadyTime sample_begun;
  uint64_t sample_bytes = 0;
  absl::Duration sample_service;
};

}  // namespace ballast::s3
