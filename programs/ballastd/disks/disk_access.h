// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "common/env/files/file_system.h"
#include "common/env/files/forwarding_file_system.h"
#include "common/mirror/mount_table.h"
#include "programs/ballastd/process/pending_mounts.h"

namespace ballast::standalone {

// What ballastd checks before it changes anything in the directories that it is given.

// FAILED_PRECONDITION if something that Ballast did not create has one of the names that Ballast uses.
absl::Status CheckNotForeign(const std::string& disk);

// FAILED_PRECONDITION, with the remedy, if this process may not write to the directory or create it.
absl::Status CheckMayWrite(const std::string& disk);

// FAILED_PRECONDITION if the device of a new directory suggests a wrong path or a missing mount. `disks` has
// a disk of the store for each of its devices.
absl::Status CheckDeviceIsNew(FileSystem& fs, const std::string& path,
                              const std::map<uint64_t, std::string>& disks);

// Makes sure that this process can use the store's files, and leaves none that their owner cannot use. Root
// switches to the owner, if all files have the same. Returns a note for the operator, or "".
//   FAILED_PRECONDITION   a file belongs to another user, and this one may not use it
absl::StatusOr<std::string> AssumeOwnership(const std::vector<std::string>& disks);

inline absl::Status DiskHangs(const std::string& path) {
  return absl::DeadlineExceededError("it " + WhyUnresponsive(path));
}

// The machine's file system, in which calls within the hung directories fail at once with DiskHangs.
class MaskedFileSystem final : public ForwardingFileSystem<MaskedFileSystem> {
 public:
  explicit MaskedFileSystem(std::vector<std::string> hung) : hung_(std::move(hung)) {}

 private:
  friend ForwardingFileSystem;

  template <typename Result, typename... Parameters, typename... Arguments>
  Result Call(Result (FileSystem::*method)(Parameters...), const std::string& path,
              const Arguments&... arguments) {
    for (const std::string& directory : hung_) {
      if (mirror::IsWithin(path, directory)) return DiskHangs(directory);
    }
    return (PosixFileSystem().*method)(path, arguments...);
  }

  const std::vector<std::string> hung_;
};

// A thread that sleeps in the kernel. Two looks are equal only if it has not run between them.
struct BlockedCall {
  std::string switches;
  std::string path;  // as the call names it; empty: it concerns no file, or that is not visible

  bool operator==(const BlockedCall&) const = default;
};

// Those of this process, by thread. Reads only /proc, so it waits for no disk.
std::map<pid_t, BlockedCall> FindBlockedCalls();

}  // namespace ballast::standalone
