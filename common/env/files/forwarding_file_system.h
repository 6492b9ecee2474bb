// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "common/env/files/file_system.h"

namespace ballast {

// Implements each method as Derived::Call(&FileSystem::Method, path, other arguments...).
template <typename Derived>
class ForwardingFileSystem : public FileSystem {
 public:
  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    return self().Call(&FileSystem::Open, path, mode);
  }
  absl::Status Rename(const std::string& from, const std::string& to) override {
    return self().Call(&FileSystem::Rename, from, to);
  }
  absl::Status RenameExclusive(const std::string& from, const std::string& to) override {
    return self().Call(&FileSystem::RenameExclusive, from, to);
  }
  absl::Status Link(const std::string& from, const std::string& to) override {
    return self().Call(&FileSystem::Link, from, to);
  }
  absl::Status Remove(const std::string& path) override {
    return self().Call(&FileSystem::Remove, path);
  }
  absl::Status CreateDir(const std::string& path) override {
    return self().Call(&FileSystem::CreateDir, path);
  }
  absl::StatusOr<std::vector<std::string>> List(const std::string& path) override {
    return self().Call(&FileSystem::List, path);
  }
  absl::StatusOr<bool> Exists(const std::string& path) override {
    return self().Call(&FileSystem::Exists, path);
  }
  absl::StatusOr<uint64_t> FileSize(const std::string& path) override {
    return self().Call(&FileSystem::FileSize, path);
  }
  absl::Status SyncDir(const std::string& path) override {
    return self().Call(&FileSystem::SyncDir, path);
  }
  absl::StatusOr<std::unique_ptr<FileLock>> Lock(const std::string& path) override {
    return self().Call(&FileSystem::Lock, path);
  }
  absl::StatusOr<SpaceInfo> Space(const std::string& path) override {
    return self().Call(&FileSystem::Space, path);
  }

 private:
  friend Derived;
  ForwardingFileSystem() = default;
  Derived& self() { return static_cast<Derived&>(*this); }
};

}  // namespace ballast
