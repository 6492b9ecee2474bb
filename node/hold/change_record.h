// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "common/env/file_system.h"

namespace ballast::hold {

// What has changed since one moment, so that the files of that moment can be listed and copied while
// writes continue. Each change is recorded before it is made. Thread-safe.
class ChangeRecord {
 public:
  struct Overwritten {
    uint64_t offset = 0;
    std::string data;
  };

  // Keeps in memory what is overwritten in the first `bytes` of this file, under any of its names.
  absl::Status Watch(const File& file, uint64_t bytes);
  void BeforeOverwrite(File& file, uint64_t begin, uint64_t end);
  // Oldest first. Fails if any of it could not be read.
  absl::StatusOr<std::vector<Overwritten>> EndWatch(const File& file);

  // Chunk files and containers that did not exist at that moment, or were not complete.
  void Exclude(const std::string& path);
  bool IsExcluded(const std::string& path) const;

 private:
  using FileId = std::pair<uint64_t, uint64_t>;  // device and inode
  struct Watched {
    uint64_t bytes = 0;
    std::vector<Overwritten> overwritten;
    absl::Status status;
  };

  static absl::StatusOr<FileId> IdOf(const File& file);

  mutable absl::Mutex mu_;
  std::map<FileId, Watched> watched_ ABSL_GUARDED_BY(mu_);
  std::set<std::string> excluded_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::hold
