// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"

namespace ballast::gateway {

// A new folder that only its user can read. The destructor removes it with all that is in it, so its
// files must not be in use any more.
//
// A process that is killed leaves its folder behind. The next Make of the same user in the same place
// removes it: a lock on a file in the folder shows whether its process still runs.
class ScratchFolder {
 public:
  // In `parent`; if that is empty, in $TMPDIR, else in /tmp.
  //   INVALID_ARGUMENT   no folder can be made there; the text says why
  static absl::StatusOr<std::unique_ptr<ScratchFolder>> Make(const std::string& parent);
  ~ScratchFolder();
  ScratchFolder(const ScratchFolder&) = delete;
  ScratchFolder& operator=(const ScratchFolder&) = delete;

  const std::string& path() const { return path_; }

 private:
  ScratchFolder(std::string path, int lock) : path_(std::move(path)), lock_(lock) {}
  const std::string path_;
  const int lock_;  // descriptor of the locked file
};

}  // namespace ballast::gateway
