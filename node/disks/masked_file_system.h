// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "common/env/forwarding_file_system.h"
#include "common/mirror/mount_table.h"
#include "node/systemd/pending_mounts.h"

namespace ballast::standalone {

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

}  // namespace ballast::standalone
