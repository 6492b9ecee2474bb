// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "common/base/delay_estimator.h"
#include "common/base/rng.h"
#include "common/env/executor.h"
#include "common/mirror/record.h"

namespace ballast::mirror {

// Turns the results of one operation on several copies into one result. Pure.

enum class Agreement {
  kStrict,     // a copy that fails where another succeeds is dropped
  kRetryable,  // the same, but lack of space or descriptors is the caller's to handle
  kIfPresent,  // as kRetryable, and the file may be absent from some copies
};

struct Verdict {
  absl::Status status;
  std::vector<size_t> dropped;  // indices of the results; never all of them
};

// `results` is not empty.
Verdict Judge(const std::vector<absl::Status>& results, Agreement agreement);

// Out of space or file descriptors, which does not mean that the disk is faulty.
bool IsShortage(const absl::Status& status);

enum class Role {
  kOut,      // not examined yet, or failed
  kWitness,  // has a record and no copy
  kSyncing,  // a witness that is receiving a copy
  kMember,   // receives every write
};

struct DiskState {
  std::string path;
  Role role = Role::kOut;
  absl::Status problem;
  uint64_t epoch = 0;  // of its record; 0: it has none yet
};

// A history keeps these, or a disk that stays failed for long could no longer be ordered.
std::vector<uint64_t> EpochsOf(const std::vector<DiskState>& disks);

// Learns of an epoch before any copy is in it, with the disks' roles in that epoch. An error keeps the
// epoch from beginning. May block; calls do not overlap.
using EpochWitness = std::function<absl::Status(const Record&, const std::vector<DiskState>&)>;

// The disks of a mirror: their roles, the epochs that record them, and the threads that do their I/O.
//
// Guarantee: when RunOnMembers returns OK, the operation has succeeded on every member of an epoch
// that is durable on all of them. A dropped copy is therefore recognisably stale before anything is
// acknowledged without it. The last member is never dropped.
// Thread-safe. The destructor waits for jobs that hang.
class DiskSet {
 public:
  // Runs on a thread of the disk and is abandoned if that hangs, so it must own what it uses.
  using Job = std::function<absl::Status(size_t disk)>;

  // `record` is that of the members. Without a timeout jobs run on the caller's thread, in order.
  DiskSet(FileSystem& fs, std::vector<DiskState> disks, Record record, uint64_t seed,
          std::optional<absl::Duration> timeout);
  ~DiskSet();

  FileSystem& fs() const { return fs_; }
  size_t size() const { return size_; }
  const std::string& path(size_t disk) const { return lanes_[disk]->path; }
  // A job is still running there.
  bool busy(size_t disk) const { return lanes_[disk]->jobs > 0; }
  std::vector<DiskState> states() const;
  std::vector<size_t> members() const;

  // Runs the job on all members in parallel, and drops those that Judge names.
  absl::Status RunOnMembers(const Job& job, Agreement agreement);
  // Runs the job in parallel. DEADLINE_EXCEEDED for each disk that does not finish in time.
  std::vector<absl::Status> Run(const std::vector<size_t>& disks, const Job& job) {
    return Dispatch(disks, job, /*awaits_success=*/false);
  }

  // Appends a disk that is out, and returns its index. One thread at a time.
  absl::StatusOr<size_t> Add(const std::string& path);
  // For a disk that is out: another file system may be at its path now.
  void Reset(size_t disk);

  // Takes the disk out, unless it is the last member; an OK `problem` means that this is planned.
  void Drop(size_t disk, const absl::Status& problem);
  // Takes a working member out, unless it is the last. Its copy is void before anything is
  // acknowledged without it, so no start can continue from that copy.
  absl::Status Retire(size_t disk) ABSL_LOCKS_EXCLUDED(epoch_mu_);
  // Removes the record of a witness and takes it out; the next epoch no longer lists it.
  absl::Status Forget(size_t disk) ABSL_LOCKS_EXCLUDED(epoch_mu_);
  // A disk may become a member only while writers are paused and it has all their writes.
  // Has no effect on a disk that is out.
  void SetRole(size_t disk, Role role);
  // Reports a problem, or its end, without dropping the disk.
  void SetProblem(size_t disk, const absl::Status& problem);
  // Begins an epoch if the members have changed, or RequestEpoch was called.
  absl::Status Commit() ABSL_LOCKS_EXCLUDED(epoch_mu_);
  void RequestEpoch();
  // Begins an epoch for which IsSealing holds. Nothing may be written afterwards.
  absl::Status Seal() ABSL_LOCKS_EXCLUDED(epoch_mu_);
  void SetWitness(EpochWitness witness) ABSL_LOCKS_EXCLUDED(epoch_mu_);
  // Gives a disk that is out the record of a witness, which invalidates any copy on it.
  absl::Status MakeWitness(size_t disk, uint64_t epoch_found) ABSL_LOCKS_EXCLUDED(epoch_mu_);
  Record record() const;

  // The disk's record, if it is the one that was written in `epoch` or a later one.
  absl::StatusOr<StoredRecord> ReadOwnRecord(size_t disk, uint64_t epoch) const;

 private:
  struct Lane {
    std::string path;
    std::string mount;  // guarded by DiskSet::mu_
    std::atomic<int> jobs{0};
    absl::Mutex mu;
    std::optional<DiskTimeout> lag ABSL_GUARDED_BY(mu);  // set if there is a timeout
    std::unique_ptr<ThreadPool> threads;
  };

  std::unique_ptr<Lane> MakeLane(const std::string& path) const;
  // `awaits_success`: the timeout begins when the first job has succeeded, and is the disks' DiskTimeout.
  std::vector<absl::Status> Dispatch(const std::vector<size_t>& disks, const Job& job,
                                     bool awaits_success);
  absl::Status RunAndJudge(const std::vector<size_t>& disks, const Job& job, Agreement agreement);
  absl::Status BeginEpoch(bool sealing) ABSL_EXCLUSIVE_LOCKS_REQUIRED(epoch_mu_);
  Job RecordWriter(Record record, Role role);
  std::vector<Place> Places() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  std::vector<size_t> With(Role role) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void DropLocked(size_t disk, const absl::Status& problem) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool IsCommitted() const;

  FileSystem& fs_;
  const std::optional<absl::Duration> timeout_;
  absl::Mutex epoch_mu_ ABSL_ACQUIRED_BEFORE(mu_);  // held while records are written
  EpochWitness witness_ ABSL_GUARDED_BY(epoch_mu_);
  mutable absl::Mutex mu_;
  std::vector<DiskState> disks_ ABSL_GUARDED_BY(mu_);
  Record record_ ABSL_GUARDED_BY(mu_);
  Rng rng_ ABSL_GUARDED_BY(mu_);
  uint64_t changes_ ABSL_GUARDED_BY(mu_) = 1;  // every start begins an epoch
  uint64_t prepared_changes_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t committed_changes_ ABSL_GUARDED_BY(mu_) = 0;
  // Never resized, so that the first `size_` can be read without a lock.
  std::vector<std::unique_ptr<Lane>> lanes_;
  std::atomic<size_t> size_{0};
};

// The problem of a disk whose files are no longer at its path.
absl::Status DiskGone();

}  // namespace ballast::mirror
