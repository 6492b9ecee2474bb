// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "common/env/file_system.h"
#include "common/store/ordered_store.h"

namespace ballast::mirror {

struct RepairOptions {
  // Set while the log is open: holding it pauses all writers. Files are then read from the device
  // first, and the gate is held only for a file whose copies differ.
  absl::Mutex* gate = nullptr;
  // Asked with the gate held; false if a copy has been dropped since the repair began.
  std::function<bool()> still_current;
  const std::atomic<bool>* stop = nullptr;
};

struct RepairResult {
  std::vector<absl::Status> copies;  // not OK: this copy needed a repair and could not be written
  absl::Status unrepairable;         // a log segment or identity that no copy has intact
};

// Makes the current copies of one member's directory equal, and logs each repair.
//
// Every copy gets the union of the files, and in each file what the checksums prove intact. After a
// crash the copies differ only by operations that were in flight, so the union is a state that a
// crash could also have left on a single disk. Nothing is deleted, and a crash in here loses nothing.
// Where intact versions differ, that of the earliest of `directories` wins.
RepairResult RepairCopies(FileSystem& fs, const std::vector<std::string>& directories,
                          const RepairOptions& options = {});

// The same for one table of the database, whose path in each directory is `name`.
RepairResult RepairTableCopies(FileSystem& fs, const std::vector<std::string>& directories,
                               const std::string& name, const store::TableFile& table,
                               const RepairOptions& options);

}  // namespace ballast::mirror
