// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/env/file_system.h"
#include "common/mirror/mount_table.h"

namespace ballast::standalone {

inline absl::Status DiskHangs() { return absl::DeadlineExceededError("it does not respond"); }

// The machine's file system, in which calls within the hung directories fail at once with DiskHangs.
class MaskedFileSystem final : public FileSystem {
 public:
  explicit MaskedFileSystem(std::vector<std::string> hung) : hung_(std::move(hung)) {}

  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    return Call(&FileSystem::Open, path, mode);
  }
  absl::Status Rename(const std::string& from, const std::string& to) override {
    return Call(&FileSystem::Rename, from, to);
  }
  absl::Status RenameExclusive(const std::string& from, const std::string& to) override {
    return Call(&FileSystem::RenameExclusive, from, to);
  }
  absl::Status Remove(const std::string& path) override { return Call(&FileSystem::Remove, path); }
  absl::Status CreateDir(const std::string& path) override {
    return Call(&FileSystem::CreateDir, path);
  }
  absl::StatusOr<std::vector<std::string>> List(const std::string& path) override {
    return Call(&FileSystem::List, path);
  }
  absl::StatusOr<bool> Exists(const std::string& path) override {
    return Call(&FileSystem::Exists, path);
  }
  absl::StatusOr<uint64_t> FileSize(const std::string& path) override {
    return Call(&FileSystem::FileSize, path);
  }
  absl::Status SyncDir(const std::string& path) override {
    return Call(&FileSystem::SyncDir, path);
  }
  absl::StatusOr<std::unique_ptr<FileLock>> Lock(const std::string& path) override {
    return Call(&FileSystem::Lock, path);
  }
  absl::StatusOr<SpaceInfo> Space(const std::string& path) override {
    return Call(&FileSystem::Space, path);
  }

 private:
  template <typename Result, typename... Parameters, typename... Arguments>
  Result Call(Result (FileSystem::*method)(Parameters...), const std::string& path,
              const Arguments&... arguments) {
    for (const std::string& directory : hung_) {
      if (mirror::IsWithin(path, directory)) return DiskHangs();
    }
    return (PosixFileSystem().*method)(path, arguments...);
  }

  const std::vector<std::string> hung_;
};

}  // namespace ballast::standalone
