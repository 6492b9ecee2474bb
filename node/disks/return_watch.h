// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/env/file_system.h"

namespace ballast::standalone {

// Notices that a failed or absent disk works again. Each probe has a thread of its own, which is abandoned if the
// disk hangs, so `fs` must last as long as the process. For one thread; never waits for a disk.
class ReturnWatch {
 public:
  // Whether the path holds the expected disk. Runs on the probe's thread, and must own what it uses.
  using Recognize = std::function<bool(FileSystem& fs, const std::string& path)>;

  explicit ReturnWatch(FileSystem& fs) : fs_(fs) {}

  // To be called periodically. Returns the paths that were recognized and have responded to a write. A path that
  // stays among `awaited` all the same is returned less and less often.
  std::vector<std::string> Poll(const std::map<std::string, Recognize>& awaited);

 private:
  enum class Outcome { kPending, kAway, kReturned };
  struct Disk {
    std::shared_ptr<std::atomic<Outcome>> probe;
    uint64_t next_round = 0;
    uint64_t pause_rounds = 1;
  };

  void StartProbe(const std::string& path, const Recognize& recognize, Disk& disk);

  FileSystem& fs_;
  uint64_t round_ = 0;
  std::map<std::string, Disk> disks_;
};

}  // namespace ballast::standalone
