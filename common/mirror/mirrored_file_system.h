// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "common/env/files/file_system.h"
#include "common/mirror/disk_set.h"
#include "common/mirror/tree_copy.h"

namespace ballast::mirror {

// A FileSystem that applies every change to all members of a DiskSet: ROOT/x is DISK/x on each.
//
// Guarantees: after a Sync or SyncDir the data is durable on every member, and was still reachable
// by its path there, so writes to a deleted or unmounted directory are not acknowledged. Reads fall
// back to the next member. Space is that of the fullest member. Locks are no-ops, because Mirror
// holds the real ones. Thread-safe; outlives its files.
class MirroredFileSystem final : public FileSystem {
 public:
  MirroredFileSystem(DiskSet& disks, std::string root) : disks_(disks), root_(std::move(root)) {}

  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override;
  absl::Status Rename(const std::string& from, const std::string& to) override;
  absl::Status RenameExclusive(const std::string& from, const std::string& to) override;
  absl::Status Remove(const std::string& path) override;
  absl::Status CreateDir(const std::string& path) override;
  absl::StatusOr<std::vector<std::string>> List(const std::string& path) override;
  absl::StatusOr<bool> Exists(const std::string& path) override;
  absl::StatusOr<uint64_t> FileSize(const std::string& path) override;
  absl::Status SyncDir(const std::string& path) override;
  absl::StatusOr<std::unique_ptr<FileLock>> Lock(const std::string& path) override;
  absl::StatusOr<SpaceInfo> Space(const std::string& path) override;

  const std::string& root() const { return root_; }

  // Every change holds this shared; holding it exclusively pauses writers.
  absl::Mutex& gate() ABSL_LOCK_RETURNED(gate_) { return gate_; }
  // Returns the changes since the previous call, and records further ones if `keep_tracking`.
  Changes TakeChanges(bool keep_tracking);
  // The paths, relative to the root, of the log segments that are open.
  std::vector<std::string> OpenSegments();
  // Closes the open files of a disk that is not a member.
  void CloseFiles(size_t disk);

 private:
  class MirroredFile;
  struct Handles;
  template <typename Value>
  using PathJob = std::function<Value(FileSystem&, const std::string&)>;

  std::string Relative(const std::string& path) const;
  absl::Status RunOnPath(const std::string& path, PathJob<absl::Status> job, Agreement agreement);
  // The values of the members that have the path; not empty.
  template <typename Value>
  absl::StatusOr<std::vector<Value>> Ask(const std::string& path,
                                         PathJob<absl::StatusOr<Value>> job);
  absl::Status Move(const std::string& from, const std::string& to, bool exclusive);
  // A disk that refuses even a small request is dropped if another has ample space. This also covers
  // quotas and inodes, which free space does not show.
  Agreement AgreementFor(uint64_t bytes) const;
  void NoteChange(const std::string& name, ByteRange range);

  DiskSet& disks_;
  const std::string root_;
  // Members with ample space, as of the last call of Space; the logs call it periodically.
  std::atomic<size_t> ample_members_{0};
  absl::Mutex gate_;
  absl::Mutex mu_;
  std::optional<Changes> changes_ ABSL_GUARDED_BY(mu_);
  std::set<std::shared_ptr<Handles>> open_ ABSL_GUARDED_BY(mu_);
};

// The disks under their real paths, for work on single copies. Each call runs on a thread of its
// disk. One that exceeds the timeout drops the disk and returns DEADLINE_EXCEEDED, as further calls
// do at once until the disk responds again. For one thread; `disks` outlives it.
std::unique_ptr<FileSystem> MakeTimedFileSystem(DiskSet& disks);

// Decides which disks hold the metadata. Pure.

// What the store wants of a disk, best first.
enum class Intent {
  kUse,
  kAvoid,   // draining or suspect: keeps its copy only while no other disk can take it
  kVacate,  // removed: keeps its copy only if that is the last one
};

struct Candidate {
  bool member = false;  // holds a current copy
  bool usable = false;  // can be written
  Intent intent = Intent::kUse;
  SpaceInfo space;
  bool dedicated = false;  // a metadata directory
};

struct Step {
  bool add = false;  // otherwise remove
  size_t disk = 0;
  friend bool operator==(const Step&, const Step&) = default;
};

// Enough to be worth continuing on this disk without a full one.
bool HasAmpleSpace(const SpaceInfo& space);

// The free space that a disk needs to be given a copy.
uint64_t SpaceForCopy(const SpaceInfo& space, uint64_t copy_bytes);

// Whether the other disks have all the copies that are wanted, so that the one on `disk` may be deleted.
// The arguments are those of PlanStep.
bool IsReplaced(const std::vector<Candidate>& disks, size_t disk, uint32_t replicas,
                size_t dedicated_count);

// The next step towards `replicas` copies of `copy_bytes` each, and at least two where there are
// two good disks. Prefers distinct devices, then existing copies, then the given order. Adds before
// it removes and never removes the last copy. A full disk blocks all new writes, so one such copy is
// left to become stale if the others have space.
//
// Dedicated disks come first. The store has `dedicated_count` of them, missing ones included; while all
// of those hold a copy, no other disk does, even if that leaves fewer than `replicas`.
std::optional<Step> PlanStep(const std::vector<Candidate>& disks, uint32_t replicas,
                             uint64_t copy_bytes, size_t dedicated_count = 0);

}  // namespace ballast::mirror
