// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/base/steady_time.h"
#include "common/types/ids.h"

namespace ballast::chunkserver {

enum class DiskState {
  kGood,
  kDegraded,  // it serves, but errors come again and again, or it takes no writes
  kFailed,    // it gives nothing
};

// What one look at a store's disk has shown.
struct DiskLook {
  // OK: the store's folder is there, and is this server's.
  absl::Status folder;
  // Files of chunks that were tried for the look's sake, and how many of these the disk did not
  // give.
  uint32_t tried = 0;
  uint32_t tried_unreadable = 0;
  // All chunks that the disk did not give since the look before, whoever asked.
  std::vector<ChunkHandle> unreadable;
  uint32_t write_errors = 0;  // since the look before
  bool writable = true;       // the last thing written was taken
  bool probed = false;  // files were tried, as far as there are any, and something was written
};

// Judges a disk by looks at it, so that one bad sector retires one replica, and a dead disk all.
//
//   failed     the folder is gone or another's; or kTriedMin files and more were tried, and none
//              could be read. Over once the folder is there and most files tried can be read
//   degraded   not writable; or kFilesMax different files unreadable within kMemory; or as many
//              write errors. Over when these are that old, or when a later look has probed the
//              disk without an error; until they are that old, one more error is then enough
//
// Concurrency: none; its owner serialises. Pure.
class DiskHealth {
 public:
  static constexpr uint32_t kTriedMin = 4;
  static constexpr size_t kFilesMax = 3;
  static constexpr absl::Duration kMemory = absl::Minutes(30);

  void OnLook(const DiskLook& look, SteadyTime now);

  DiskState state() const { return state_; }
  // Why it is not good, for people; empty if it is.
  const std::string& why() const { return why_; }

 private:
  void Remember(const DiskLook& look, SteadyTime now);

  DiskState state_ = DiskState::kGood;
  std::string why_;
  bool passed_probe_ = false;                                  // since the last error
  std::deque<std::pair<SteadyTime, ChunkHandle>> unreadable_;  // of late, each chunk once
  std::deque<SteadyTime> write_errors_;                        // of late, the last kFilesMax
};

}  // namespace ballast::chunkserver
