// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/mirror/disk_set.h"
#include "common/mirror/start_proof.h"

namespace ballast::standalone {

// The file in which this machine remembers a store outside its disks: its newest epoch and its
// mounts (docs/operations/disks.md). Without a usable state directory it remembers nothing.
// For one thread at a time.
class HostMemory {
 public:
  // Finds the record that lists one of these absolute paths. The `hung` ones are not touched.
  // Changes nothing.
  HostMemory(std::vector<std::string> directories, std::vector<std::string> hung);

  // As it was found; empty if there was none.
  const mirror::HostRecord& record() const { return record_; }
  // Its path; empty if there is no state directory.
  const std::string& file() const { return file_; }
  // The directories whose file system was mounted then, and is not now.
  std::set<std::string> FindUnmounted() const;
  // The directories that were in use then and are not given, if they still hold a store.
  std::vector<std::string> FindOthers() const;

  // FAILED_PRECONDITION if the start would create a store, or unless `degraded` run another or an
  // older one, only because a mount is missing, a disk hangs or a disk is not given.
  absl::Status CheckStoreIsHere(bool degraded) const;

  // A mirror::EpochWitness. Fails only if mirror::VouchesForDropped, and the file can be neither
  // replaced nor removed.
  absl::Status OnEpoch(const mirror::Record& next, const std::vector<mirror::DiskState>& disks);

 private:
  class Writer;

  bool IsGiven(const std::string& path) const;
  bool IsKnownOnDisks(uint64_t epoch) const;
  bool IsOffTheDisks(const std::string& directory) const;
  bool WasDeleted(const mirror::HostRecord& other) const;
  void Load(const std::string& directory);

  const std::vector<std::string> directories_;
  const std::vector<std::string> hung_;
  const std::vector<std::string> hung_mounted_;  // the others say nothing about the device below
  const mirror::MountTable mounts_;              // at the start
  std::vector<mirror::Record> on_disks_;         // at the start
  std::string file_;                             // empty: there is no state directory
  std::vector<std::string> obsolete_;            // files to remove after the first write
  mirror::HostRecord record_;
  std::vector<mirror::HostRecord> possible_;  // contents of the file, given the unfinished writes
  std::shared_ptr<Writer> writer_;
};

}  // namespace ballast::standalone
