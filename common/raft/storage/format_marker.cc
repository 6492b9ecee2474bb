// SPDX-License-Identifier: Apache-2.0
#include "common/raft/storage/format_marker.h"

#include "absl/algorithm/container.h"
#include "common/base/status_macros.h"
#include "common/raft/membership.h"

namespace ballast {

absl::Status FormatMarker::BeforeWriting(const std::vector<WalRecord>& records) {
  for (const WalRecord& record : records) {
    if (const auto* batch = std::get_if<WalEntries>(&record)) {
      uint64_t index = batch->first;
      for (const LogEntry& entry : batch->entries) {
        if (entry.type == EntryType::kChange && index > kFormattedVersion) return Mark();
        ++index;
      }
    }
  }
  return absl::OkStatus();
}

absl::Status FormatMarker::BeforeCommitting(const std::vector<SnapshotFile>& files) {
  const auto is_members = [](const SnapshotFile& file) { return file.name == kMembersImageName; };
  return absl::c_any_of(files, is_members) ? Mark() : absl::OkStatus();
}

absl::Status FormatMarker::Mark() {
  absl::MutexLock lock(&mu_);
  if (mark_) {
    RETURN_IF_ERROR(mark_());
    mark_ = nullptr;
  }
  return absl::OkStatus();
}

}  // namespace ballast
