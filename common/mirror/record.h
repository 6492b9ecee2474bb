// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/env/files/file_system.h"

namespace ballast::mirror {

// The file DISK/mirror, which orders the copies of the metadata (common/mirror/FORMATS.md).

inline constexpr size_t kHistoryMax = 1024;
inline constexpr size_t kSlotBytes = size_t{32} << 10;

// A period in which one fixed set of disks received every write.
struct Epoch {
  uint64_t id = 0;  // random, not 0
  // Where the master's log ended when a start continued from this epoch; 0: no start did.
  uint64_t end_lsn = 0;
  friend bool operator==(const Epoch&, const Epoch&) = default;
};

// Whether a clean stop began this epoch, so that only a start can follow it.
inline bool IsSealing(uint64_t epoch_id) { return epoch_id != 0 && epoch_id % 2 == 0; }

// What a directory is for. The values are stored.
enum class Use : uint8_t {
  kData = 0,
  kMetadata = 1,  // named by --metadata; has no chunk server
  kLeaving = 2,   // was a metadata directory, and has yet to be emptied
};

// Where a disk of the store was last seen.
struct Place {
  std::string path;
  std::string mount;  // mount point of its file system
  bool holds_copy = false;
  Use use = Use::kData;
  friend bool operator==(const Place&, const Place&) = default;
};

struct Record {
  bool holds_copy = false;  // false: the disk only witnesses the epoch
  uint64_t epoch = 0;       // the last one that this disk saw begin; in `history`
  // Oldest first. A copy contains every write that was acknowledged in these epochs.
  std::vector<Epoch> history;
  std::vector<Place> places;

  const Epoch* Find(uint64_t id) const;
  Use UseOf(absl::string_view path) const;  // kData unless a place says otherwise
  friend bool operator==(const Record&, const Record&) = default;
};

// At most kSlotBytes; places that do not fit are left out.
std::string EncodeRecord(const Record& record);
// Ignores bytes after the record. DATA_LOSS: damaged. UNIMPLEMENTED: a newer format.
absl::StatusOr<Record> DecodeRecord(absl::string_view slot);

struct StoredRecord {
  Record record;
  int damaged_slot = -1;  // of the file's two; -1: none
};
// NOT_FOUND if there is no file; otherwise as DecodeRecord, if neither slot is valid.
absl::StatusOr<StoredRecord> ReadRecord(FileSystem& fs, const std::string& disk);

// Atomic, and durable on return. On a full disk it takes space from the master's reserve.
absl::Status WriteRecord(FileSystem& fs, const std::string& disk, const Record& record);

// The topmost directory above `path` (absolute, existing) that is on the same device.
std::string MountPointOf(FileSystem& fs, std::string path);

// Decides which copies of the metadata are current. Pure.

// The end of the intact part of a write-ahead log.
struct LogEnd {
  uint64_t next_lsn = 0;    // 0: unreadable
  uint64_t last_batch = 0;  // first lsn of the last write; all copies had everything before it
  uint64_t salt = 0;        // identifies the run of the process that wrote it
};

// What was found on one disk.
struct Finding {
  std::string path;
  std::optional<Record> record;
  bool has_metadata = false;  // a directory of the master or the controller is not empty
  bool detached = false;      // a separate program has opened or restored this copy
  LogEnd end;                 // of the master's log
};

enum class Standing {
  kCurrent,      // holds every acknowledged write
  kReplaceable,  // holds nothing that the current copies lack
  kUnknown,      // has metadata without a record: neither used nor overwritten
};

// Whether a copy with `record` contains everything that was acknowledged on `other`, which must
// have a record.
bool Covers(const Record& record, const Finding& other);

// One standing for each finding; at least one is kCurrent. FAILED_PRECONDITION, with a message for
// the operator, if there is no copy, only stale ones, or copies that have diverged.
absl::StatusOr<std::vector<Standing>> RankCopies(const std::vector<Finding>& findings);

// Appends an epoch. Beyond kHistoryMax, drops the oldest that is neither `record.epoch` nor pinned.
void ExtendHistory(Record& record, Epoch epoch, const std::vector<uint64_t>& pinned);

}  // namespace ballast::mirror
