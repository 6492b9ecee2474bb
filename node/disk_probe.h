// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"

namespace ballast::standalone {

inline constexpr absl::Duration kDiskProbeTimeout = absl::Seconds(10);

// Returns once the directory has responded to reads and a synced write, also with errors. Changes
// nothing.
void TouchDisk(const std::string& directory);

// Finds the directories of a start that hang, before anything else touches them. A child process
// probes each, because a thread that waits for a disk can keep its process from ever exiting.
// The const methods are thread-safe.
class DiskProbe {
 public:
  DiskProbe() = default;
  DiskProbe(const DiskProbe&) = delete;
  DiskProbe& operator=(const DiskProbe&) = delete;
  ~DiskProbe();

  // Probes the disks, the values of --metadata, and the directories that those list. Removes hung
  // ones from `disks`, and makes them absolute in `metadata`. Waits for as long as all disks hang.
  // Requires: the process has started no thread. CANCELLED: a stop signal is pending.
  absl::Status Run(std::vector<std::string>& disks, std::vector<std::string>& metadata);

  // Absolute, as the store has recorded them.
  std::vector<std::string> hung() const;
  bool StillHangs(const std::string& path) const;

 private:
  struct Child {
    std::string given;
    std::string path;  // with the links that it could resolve
    pid_t pid = -1;
    int pipe = -1;  // ends when the directory has responded; -1: that was in time
    bool late = false;
  };

  void Start(const std::string& directory);
  absl::Status Await(size_t disks);
  bool Receive();  // false if no child has made progress within a slice
  const Child* FindHung(const std::string& path) const;

  std::vector<Child> children_;
};

}  // namespace ballast::standalone
