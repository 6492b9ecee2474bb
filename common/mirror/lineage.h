// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/mirror/record.h"

// Decides which copies of the metadata are current. Pure.

namespace ballast::mirror {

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
