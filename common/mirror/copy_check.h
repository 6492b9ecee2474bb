// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "common/env/files/file_system.h"
#include "common/mirror/record.h"
#include "common/store/ordered_store.h"

namespace ballast::mirror {

// Reads one copy of the metadata without changing it.

// UNIMPLEMENTED if a newer release wrote the record. An unreadable directory counts as metadata.
absl::StatusOr<Finding> InspectDisk(FileSystem& fs, const std::string& disk);

// OK if the member in `directory` has an identity, a whole log, and the snapshot that the log needs.
absl::Status CheckMember(FileSystem& fs, const std::string& directory);
// The same, but does not read the tables that are in `verified`, to which it adds the intact ones.
absl::Status CheckMember(FileSystem& fs, const std::string& directory,
                         std::set<std::string>& verified);

// As CheckMember, but a table only has to be there with its length.
bool IsSalvageable(FileSystem& fs, const std::string& directory);

// True if the member's identity or its whole log is absent. Much cheaper than CheckMember.
bool LacksFiles(FileSystem& fs, const std::string& directory);

// Turns the error of the best copy into one that tells the operator what to do. OK and
// FAILED_PRECONDITION, which is not damage, are returned as they are.
absl::Status WithRemedy(const absl::Status& status);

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

inline constexpr size_t kRepairBlockBytes = 4096;

// One copy of a file, read from the front as far as it is needed. Blocks that the disk cannot read
// appear as zeros, and a file that cannot be opened as empty: checksums decide what is intact.
class SalvagedFile {
 public:
  SalvagedFile(FileSystem& fs, const std::string& path, bool bypass_cache = false);

  const absl::Status& opened() const { return opened_; }
  // Shorter at the end of the file. Valid until the next call.
  absl::string_view Read(uint64_t offset, uint64_t bytes);
  absl::string_view ReadAll() { return Read(0, size_); }
  absl::Status Sync() { return opened_.ok() ? file_->Sync() : opened_; }
  // Whether a block was unreadable so far.
  bool has_gaps() const { return has_gaps_; }

 private:
  absl::Status opened_;
  std::unique_ptr<File> file_;
  uint64_t size_ = 0;
  std::string front_;
  bool has_gaps_ = false;
};

struct MergedSegment {
  std::string content;  // header and records
  LogEnd end;
};

// Assembles a segment of a write-ahead log, taking each record from any copy in which it is intact.
// DATA_LOSS if the header, or a record that others follow, is damaged in every copy.
absl::StatusOr<MergedSegment> MergeSegment(std::vector<SalvagedFile>& copies);

// The segments of the member in `directory`, relative to it, oldest first.
std::vector<std::string> ListSegments(FileSystem& fs, const std::string& directory);

LogEnd ReadLogEnd(FileSystem& fs, const std::string& directory);

}  // namespace ballast::mirror
