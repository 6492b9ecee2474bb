// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/types.h>

#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/env/sockets/local_socket.h"

namespace ballast::standalone {

inline constexpr absl::Duration kDiskProbeTimeout = absl::Seconds(10);

// Returns once the directory has responded to reads and a synced write, also with errors. Changes
// nothing.
void TouchDisk(const std::string& directory);

// Finds the directories of a start that hang, before anything else touches them. A child process
// probes each, because a thread that waits for a disk can keep its process from ever exiting.
// Under systemd, a directory also hangs until it is mounted (systemd/pending_mounts.h).
// The const methods are thread-safe.
class DiskProbe {
 public:
  using HungFiles = std::map<std::string, std::string>;  // by directory

  // Probes the disks, the values of --metadata, and the directories that those list. Removes hung
  // ones from `disks`, and makes them absolute in `metadata`. Waits for as long as all disks hang.
  // Requires: the process has started no thread. CANCELLED: a stop signal is pending.
  absl::Status Run(std::vector<std::string>& disks, std::vector<std::string>& metadata);

  // Absolute, as the store has recorded them.
  std::vector<std::string> hung() const;
  std::vector<std::string> responding() const;
  bool StillHangs(const std::string& path) const;

  // The innermost of those that contains `file`; empty if none does. Touches no disk.
  std::string DirectoryOf(const std::string& file) const;
  // Whether a named disk would be left.
  bool HasDiskBesides(const HungFiles& files) const;
  // NAME=VALUE. With it, the next Run takes these directories and hung() for hung at once. They
  // still hang until their file can be read.
  std::string VariableForRestart(const HungFiles& files) const;

 private:
  struct Child {
    std::string given;
    std::string path;  // with the links that it could resolve
    pid_t pid = -1;
    OwnedDescriptor pipe;  // ends when the directory has responded; closed: that was in time
    bool late = false;
    std::string hung_file;  // before a restart

    bool responded() const { return pipe.get() < 0; }
  };

  void Start(const std::string& directory);
  absl::Status Await();
  bool Receive();  // false if no child has made progress within a slice
  const Child* FindHung(const std::string& path) const;

  std::vector<Child> children_;
  size_t disks_ = 0;                    // the first children are the named disks
  std::vector<std::string> inherited_;  // given, path and hung_file of each hung child
};

}  // namespace ballast::standalone
