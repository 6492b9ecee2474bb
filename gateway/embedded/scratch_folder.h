// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/env/files/file_system.h"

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
class UnsyncedFileSystem final : public FileSystem {
 public:
  explicit UnsyncedFileSystem(FileSystem& base) : base_(base) {}

  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override;
  absl::Status Rename(const std::string& from, const std::string& to) override {
    return base_.Rename(from, to);
  }
  absl::Status RenameExclusive(const std::string& from, const std::string& to) override {
    return base_.RenameExclusive(from, to);
  }
  absl::Status Link(const std::string& from, const std::string& to) override {
    return base_.Link(from, to);
  }
  absl::Status Remove(const std::string& path) override { return base_.Remove(path); }
  absl::Status CreateDir(const std::string& path) override { return base_.CreateDir(path); }
  absl::StatusOr<std::vector<std::string>> List(const std::string& path) override {
    return base_.List(path);
  }
  absl::StatusOr<bool> Exists(const std::string& path) override { return base_.Exists(path); }
  absl::StatusOr<uint64_t> FileSize(const std::string& path) override {
    return base_.FileSize(path);
  }
  absl::Status SyncDir(const std::string&) override { return absl::OkStatus(); }
  absl::StatusOr<std::unique_ptr<FileLock>> Lock(const std::string& path) override {
    return base_.Lock(path);
  }
  absl::StatusOr<SpaceInfo> Space(const std::string& path) override { return base_.Space(path); }

 private:
  FileSystem& base_;
};

}  // namespace ballast::gateway
