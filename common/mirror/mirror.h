// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "common/mirror/disk_set.h"
#include "common/mirror/metadata_directories.h"
#include "common/mirror/mirrored_file_system.h"
#include "common/mirror/record.h"
#include "common/store/ordered_store.h"

namespace ballast::mirror {

struct MirrorOptions {
  std::vector<std::string> disks;  // existing directories, absolute
  uint64_t seed = 0;               // differs per start
  // A disk that lags the others by this long is dropped. None: no threads, for deterministic tests.
  std::optional<absl::Duration> timeout = absl::Seconds(30);
  // From ChooseMetadataDirectories; those without a problem exist. They replace the recorded ones.
  std::vector<MetadataDirectory> metadata = {};
  // Without a current copy, continue from a stale one that a disk has kept, and lose the later writes.
  bool accept_stale = false;
  EpochWitness witness = nullptr;
};

struct Goal {
  uint32_t replicas = 1;
  std::map<std::string, Intent> intents;  // by path; kUse if absent
};

// Keeps the directories of a master and a shard controller identical on several disks.
//
// It needs no majority, because one process owns all disks. It records on the remaining disks that
// it has dropped one before it acknowledges another write. Copies are ordered by random epoch ids,
// since two disks that are started separately would reach equal counters with different content.
// A new kind of file in those directories needs a rule in copy_check.cc, or it cannot be repaired.
//
// Guarantees: any one member holds everything that was synced through file_system(). A copy is
// overwritten only if the current ones provably contain all its acknowledged writes, and is
// deleted only after its replacement is complete.
// Concurrency: Maintain, AddDisk, ReplaceMaster, Scrub and Seal block, and are called by one thread at
// a time while the file system is in use; the other methods are thread-safe and never wait for a disk.
class Mirror {
 public:
  // Finds the current copies, repairs them from each other and begins an epoch. Other disks are left
  // alone until Maintain.
  //   FAILED_PRECONDITION   as RankCopies, unless `accept_stale` helps; or another process uses a copy
  //   DATA_LOSS             the current copies are damaged beyond repair
  static absl::StatusOr<std::unique_ptr<Mirror>> Open(FileSystem& fs, const MirrorOptions& options);

  FileSystem& file_system() { return files_; }
  // Paths of file_system() begin with this.
  const std::string& root() const { return files_.root(); }
  std::vector<DiskState> states() const;
  // The disk whose stale copy Open has continued from; empty if there was a current one.
  const std::string& stale_source() const { return stale_source_; }
  // The bytes that disks lack for a new copy beside their stale one, by path.
  std::map<std::string, uint64_t> missing_space() const {
    absl::MutexLock lock(&mu_);
    return missing_space_;
  }
  // True while an operation that this disk did not finish in time is still running.
  bool Hangs(const std::string& path) const;
  // See MakeTimedFileSystem. Only for paths on the disks of states().
  std::unique_ptr<FileSystem> MakeTimedView() { return MakeTimedFileSystem(disks_); }
  // What the last verification found wrong with every copy.
  absl::Status damage() const {
    absl::MutexLock lock(&mu_);
    return damage_;
  }

  // Probes the disks, takes back those that work again, and adds and removes copies until the goal
  // is met as far as it can be. Empties and forgets former metadata directories.
  // To be called periodically: retries back off by the number of calls.
  void Maintain(const Goal& goal);
  // Takes in a directory that is new, or that has replaced or repaired a failed disk, as a witness.
  // A disk that is in use stays as it is. Other metadata than a stale copy is left unchanged, and is
  // an error.
  absl::Status AddDisk(const std::string& path);
  // Whether AddDisk would accept the metadata in this directory, if there is any. Changes nothing.
  absl::Status CheckAddable(const std::string& path) const;
  // Where the store's disks were last seen, also those that it was opened without.
  std::vector<Place> places() const { return disks_.record().places; }
  // As CheckMetadataDirectory, for one of places().
  absl::Status CheckPlace(const Place& place) const {
    return CheckMetadataDirectory(disks_.fs(), place, disks_.record());
  }
  // Discards the master's directory for a new one, which `format` creates at the path that it is
  // given. `stop` is called once that has succeeded, and must close all files of the master. After
  // an error or a crash, the directory is wholly the old one or the new one. Only one disk has a
  // current copy, until the next Maintain.
  absl::Status ReplaceMaster(
      absl::FunctionRef<absl::Status(FileSystem&, const std::string& directory)> format,
      absl::FunctionRef<void()> stop);
  // Reads all copies from their devices and repairs them from each other.
  void Scrub();
  // Repairs the copies of a table from each other, or drops the disks where that fails. `path` is one
  // of file_system(). Blocks; any thread may call it. DATA_LOSS if no intact content can be made.
  absl::Status RepairTable(const std::string& path, const store::TableFile& table);
  // Begins an epoch after the last write, so that images taken of a running disk are stale.
  void Seal();
  // Makes Maintain and Scrub return soon.
  void Interrupt() { stop_ = true; }

 private:
  using Locks = std::map<std::string, std::unique_ptr<FileLock>>;  // by directory
  struct Care {
    Locks locks;
    bool unrecorded = false;  // may be admitted although it has no record
    bool forgotten = false;   // no longer the store's
    uint32_t failures = 0;
    uint32_t retry_in = 0;  // calls of Maintain
    SpaceInfo space;
    bool keeps_stale = false;     // only meaningful for a witness
    uint64_t reusable_bytes = 0;  // of the stale copy
  };
  class Opener;

  // Of a copy or a check, before writers are paused for the last one.
  static constexpr int kPassesMax = 8;

  Mirror(FileSystem& fs, const MirrorOptions& options, std::vector<DiskState> states, Record record,
         std::vector<Care> care);

  // Locks the directories that exist and are not locked yet.
  static absl::Status LockCopy(FileSystem& fs, const std::string& disk, Locks& locks);
  // Creates, locks and marks the directories of a copy.
  static absl::Status ClaimCopy(FileSystem& fs, const std::string& disk, Locks& locks);

  void Probe();
  void AdmitDisks();
  absl::Status Admit(size_t disk);
  // Empty while a member has a problem.
  std::vector<Candidate> Candidates(const Goal& goal) const;
  std::vector<size_t> StaleWitnesses() const;
  void MeasureCopies();
  std::optional<Step> NextStep(const Goal& goal);
  absl::Status AddCopy(size_t disk);
  // The last pass and the epoch, for which writers pause.
  absl::Status CompleteCopy(size_t source, size_t disk, CopyPass pass);
  absl::Status GiveUpCopy(size_t disk, const Goal& goal);
  // Deletes the stale copies that others have replaced, and notes what the rest are waiting for.
  void ReviewStaleCopies(const Goal& goal);
  void LogDiscarded(size_t disk) const;
  void ForgetVacated();
  void RepairMembers(const char* service);
  absl::Status CheckCopy(size_t disk, const char* service);
  // Repairs the members, and tells whether a start would succeed on the first. Once per round.
  bool Verify();

  std::atomic<bool> stop_{false};
  std::vector<Care> care_;
  uint64_t rounds_ = 0;
  uint64_t copy_bytes_ = 0;
  std::optional<bool> verified_;
  std::string stale_source_;
  mutable absl::Mutex mu_;
  std::map<std::string, uint64_t> missing_space_ ABSL_GUARDED_BY(mu_);
  absl::Status damage_ ABSL_GUARDED_BY(mu_);  // that all members have
  DiskSet disks_;
  const std::unique_ptr<FileSystem> timed_;
  MirroredFileSystem files_;
};

// Decides how a store can continue from a stale copy after all current ones were lost. Pure.

struct StaleStart {
  size_t disk = 0;
  // Makes that disk's copy the current one. It covers all witnesses, but no copy that has later
  // writes: if one of those returns, the two have diverged and neither is overwritten.
  Record record;
};

// The possible starts, newest copy first. `kept` has the epochs of the copies that witnesses keep, by
// index of `findings`; without any there is no start. `new_epoch` is an unused id.
std::vector<StaleStart> PlanStaleStarts(const std::vector<Finding>& findings,
                                        std::map<size_t, uint64_t> kept, uint64_t new_epoch);

}  // namespace ballast::mirror
