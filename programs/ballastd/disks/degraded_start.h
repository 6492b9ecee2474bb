// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "common/mirror/mirror.h"
#include "common/security/security_directory.h"
#include "common/types/cluster/nodes.h"
#include "importer/backup/added_disks.h"
#include "programs/ballastd/disks/disk_probe.h"
#include "programs/ballastd/disks/disk_survey.h"

namespace ballast::standalone {

// The steps of a start for disks that are absent, unmounted, unreadable, hung or replaced.

// Reads what this machine remembers of the store. Errors as HostMemory::CheckStoreIsHere.
// The result refers to `probe`.
absl::StatusOr<HostView> ConsultHost(const std::vector<std::string>& directories,
                                     const DiskProbe& probe, bool degraded);

// The disks from `ballast disk add`, as backup::FindAddedDisks. If all `named` ones are empty, the host
// record leads to them.
std::vector<std::string> FindUnnamedDisks(FileSystem& fs, const std::vector<std::string>& named,
                                          const DiskProbe& probe);

// Where this machine remembers the store; empty if nowhere. It may not exist yet.
std::string FindHostDirectory(const DiskProbe& probe);

// A StartWatchdog::Check. Changes nothing.
absl::Status CheckStartWithout(const std::vector<std::string>& responding,
                               const std::vector<std::string>& hung, bool degraded);

// The refusal of a start without this disk.
absl::Status DiskMissing(const std::string& path);

// FAILED_PRECONDITION if the last disk at this path was removed. Only `ballast disk add` takes a new one
// there, because a command line that still names the path does not ask for that.
absl::Status CheckPlaceIsNotRemoved(const v1::Registry& registry, const std::string& path);

// FAILED_PRECONDITION unless mirror::ProveNewest holds for the surveyed directories. `missing` are
// the store's disks that were looked for in vain. If nothing is missing, copies that are stale or
// have diverged are left for the mirror to report.
absl::Status CheckMetadataIsNewest(FileSystem& fs, const Survey& survey,
                                   const std::set<std::string>& missing);

// What a disk needs, besides the metadata, to start the node after the loss of the other disks
// (docs/operations/disks.md). ListNeeds is the only list of it: state that a start reads belongs either into the
// mirrored metadata or on that list.
//
// Guarantees: a disk that lacks anything gets no copy of the metadata, and a copy that it has does not count.
// Nothing is written to a path unless it holds the mirror's record.
// Concurrency: the const methods are thread-safe and never wait for a disk. The others are for one thread, and
// wait for a hung disk as long as the mirror does. The mirror and the credentials outlive it.
class SurvivorState {
 public:
  // The list of added disks that each directory should have, by its path. Other directories get nothing.
  using Wanted = std::map<std::string, backup::AddedDisks>;
  enum class Scope {
    kPending,  // disks that lack something, or were away
    kRoutine,  // also those with metadata, and now and then the others
    kAll,
  };

  SurvivorState(mirror::Mirror& mirror, security::SecurityStore& security);
  ~SurvivorState();

  void SetWanted(Wanted wanted);
  // Reads the copies on working disks, and rewrites those that are outdated, missing or damaged.
  void Refresh(Scope scope);
  // Makes the next Refresh read from the devices.
  void DropCaches();

  // Sets `lacks`, and reports metadata that does not count as still syncing.
  void Describe(NodeDisk& disk) const;
  // Keeps the metadata off disks that lack something.
  void Restrict(mirror::Goal& goal) const;
  bool HasAddedDisks(const std::string& disk) const;

 private:
  struct Need {
    std::string name;
    std::function<bool(const std::string& disk)> is_current;  // no I/O
    std::function<absl::Status(const std::string& disk)> refresh;
  };

  std::vector<Need> ListNeeds();
  std::vector<std::string> Lacks(const std::string& disk) const;
  bool IsWanted(const std::string& disk) const;
  mirror::DiskState StateOf(const std::string& disk) const;
  absl::Status CheckPresent(FileSystem& fs, const std::string& disk) const;
  absl::Status RefreshAddedDisks(const std::string& disk);
  void RefreshDisk(const std::string& disk);

  mirror::Mirror& mirror_;
  security::SecurityStore& security_;
  const std::unique_ptr<FileSystem> fs_;
  const std::unique_ptr<FileSystem> security_fs_;  // for the threads that change the credentials
  const std::vector<Need> needs_;
  uint64_t rounds_ = 0;
  std::map<std::string, std::string> logged_errors_;
  mutable absl::Mutex mu_;
  Wanted wanted_ ABSL_GUARDED_BY(mu_);
  Wanted stored_ ABSL_GUARDED_BY(mu_);
  std::set<std::string> unverified_ ABSL_GUARDED_BY(mu_);  // not read since they were away
};

}  // namespace ballast::standalone
