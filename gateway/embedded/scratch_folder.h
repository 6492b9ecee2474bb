// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "common/env/files/forwarding_file_system.h"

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

// A file system for folders that are removed when their process ends: everything goes to `base`, but
// nothing is synced and no space is reserved (Allocate only sets the length). To sync the embedded
// cluster's folder would cost milliseconds a message and be of no use.
//
// Never use it for a folder that is opened again: what servers take for durable is not.
// Concurrency, failure: as `base`, which must outlive it and its files.
class UnsyncedFileSystem final : public ForwardingFileSystem<UnsyncedFileSystem> {
 public:
  explicit UnsyncedFileSystem(FileSystem& base) : base_(base) {}

  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override;
  absl::Status SyncDir(const std::string&) override { return absl::OkStatus(); }

  template <typename Method, typename... Arguments>
  auto Call(Method method, const Arguments&... arguments) {
    return (base_.*method)(arguments...);
  }

 private:
  FileSystem& base_;
};

}  // namespace ballast::gateway
