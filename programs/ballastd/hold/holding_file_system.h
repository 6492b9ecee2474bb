// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/synchronization/mutex.h"
#include "common/env/files/file_system.h"
#include "common/env/steady_condition.h"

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

// The machine's file system as all servers of ballastd use it, and the one place that enforces holds.
//
// While files are held, a chunk file or container that is removed, for whatever reason, is only
// hidden from this process. So are staging files and change markers, because a copying program fails
// if a name that it has listed vanishes. After a crash the hidden files are back, and are deleted again.
//
// Thread-safe. It outlives its files. A process has at most one.
class HoldingFileSystem final : public FileSystem {
 public:
  // These do not block.
  void SetHeld(bool held);
  // Why a copy that is being made cannot be trusted; empty if it can.
  std::string TakeViolation();
  uint64_t HiddenBytes(const std::string& directory) const;

  // Removes the hidden files, until files are held again.
  void RemoveHidden();

  // Runs `look` while nothing changes in `directories`, and reports later changes to `record` as long as
  // that lives. `look` gets the containers that are being appended to. One call at a time.
  //   DEADLINE_EXCEEDED   writers would have waited for more than `limit`, and have continued
  absl::Status Pause(const std::vector<std::string>& directories, absl::Duration limit,
                     const std::shared_ptr<ChangeRecord>& record,
                     absl::FunctionRef<absl::Status(const std::set<std::string>&)> look);

  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override;
  absl::Status Rename(const std::string& from, const std::string& to) override {
    return Move(from, to, /*exclusive=*/false);
  }
  absl::Status RenameExclusive(const std::string& from, const std::string& to) override {
    return Move(from, to, /*exclusive=*/true);
  }
  absl::Status Link(const std::string& from, const std::string& to) override;
  absl::Status Remove(const std::string& path) override;
  absl::Status CreateDir(const std::string& path) override;
  absl::StatusOr<std::vector<std::string>> List(const std::string& path) override;
  absl::StatusOr<bool> Exists(const std::string& path) override;
  absl::StatusOr<uint64_t> FileSize(const std::string& path) override;
  absl::Status SyncDir(const std::string& path) override { return base_.SyncDir(path); }
  absl::StatusOr<std::unique_ptr<FileLock>> Lock(const std::string& path) override {
    return base_.Lock(path);
  }
  absl::StatusOr<SpaceInfo> Space(const std::string& path) override { return base_.Space(path); }

 private:
  class Change;
  class WritableFile;

  absl::Status Move(const std::string& from, const std::string& to, bool exclusive);
  bool IsHidden(const std::string& path) const;
  // False if the file is to be removed after all.
  bool Hide(const std::string& path, uint64_t bytes);
  void Unhide(const std::string& path);

  FileSystem& base_ = PosixFileSystem();
  std::atomic<bool> any_hidden_{false};
  mutable absl::Mutex mu_;
  SteadyCondition changed_;  // paused_, or changing_ during a pause
  bool paused_ ABSL_GUARDED_BY(mu_) = false;
  SteadyTime pause_end_ ABSL_GUARDED_BY(mu_);
  std::vector<const std::string*> changing_ ABSL_GUARDED_BY(mu_);  // a path for each Change
  std::set<std::string> appending_ ABSL_GUARDED_BY(mu_);
  std::weak_ptr<ChangeRecord> record_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, uint64_t> hidden_ ABSL_GUARDED_BY(mu_);        // with their lengths
  std::map<std::string, uint64_t> hidden_bytes_ ABSL_GUARDED_BY(mu_);  // their sums by disk
  std::string violation_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::hold
