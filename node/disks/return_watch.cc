// SPDX-License-Identifier: Apache-2.0
#include "node/disks/return_watch.h"

#include <algorithm>
#include <thread>

#include "common/env/optional_thread.h"

namespace ballast::standalone {
namespace {

constexpr uint64_t kReturnPauseRoundsMax = 30;

// Reads of a hung disk may be served from the cache. A chunk server can start on a full one.
bool RespondsToWrite(FileSystem& fs, const std::string& disk) {
  const std::string probe = JoinPath(disk, "probe.tmp");
  const absl::Status written = WriteFileAtomically(fs, probe, "probe");
  fs.Remove(probe).IgnoreError();
  return written.ok() || absl::IsResourceExhausted(written);
}

}  // namespace

std::vector<std::string> ReturnWatch::Poll(const std::map<std::string, Recognize>& awaited) {
  ++round_;
  for (auto& [path, disk] : disks_) {
    if (!awaited.contains(path)) disk.probe.reset();
  }
  std::vector<std::string> returned;
  for (const auto& [path, recognize] : awaited) {
    Disk& disk = disks_[path];
    const Outcome outcome = disk.probe == nullptr ? Outcome::kAway : disk.probe->load();
    if (outcome == Outcome::kReturned) {
      returned.push_back(path);
      disk.probe.reset();
      disk.next_round = round_ + disk.pause_rounds;
      disk.pause_rounds = std::min(2 * disk.pause_rounds, kReturnPauseRoundsMax);
    } else if (outcome == Outcome::kAway && round_ >= disk.next_round) {
      StartProbe(path, recognize, disk);
    }
  }
  return returned;
}

void ReturnWatch::StartProbe(const std::string& path, const Recognize& recognize, Disk& disk) {
  const auto outcome = std::make_shared<std::atomic<Outcome>>(Outcome::kPending);
  const auto probe = [&fs = fs_, path, recognize, outcome] {
    *outcome =
        recognize(fs, path) && RespondsToWrite(fs, path) ? Outcome::kReturned : Outcome::kAway;
  };
  std::vector<std::thread> threads;
  if (!TryStartThread(threads, probe)) return;
  threads.front().detach();
  disk.probe = outcome;
}

}  // namespace ballast::standalone
