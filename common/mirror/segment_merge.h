// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/env/file_system.h"
#include "common/mirror/lineage.h"

namespace ballast::mirror {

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
