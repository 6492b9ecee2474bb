// SPDX-License-Identifier: Apache-2.0
#include "common/raft/format_marker.h"

#include "absl/algorithm/container.h"
#include "common/base/status_macros.h"
#include "common/raft/level_rules.h"

namespace ballast {

absl::Status FormatMarker::BeforeWriting(const std::vector<WalRecord>& records) {
  const auto raises = [](const LogEntry& entry) { return IsLevelRecord(*entry.payload); };
  for (const WalRecord& record : records) {
    const auto* batch = std::get_if<WalEntries>(&record);
    if (batch != nullptr && absl::c_any_of(batch->entries, raises)) {
      return Mark();
    }
  }
  return absl::OkStatus();
}

absl::Status FormatMarker::BeforeCommitting(const std::vector<SnapshotFile>& files) {
  const auto holds_level = [](const SnapshotFile& file) { return file.name == kLevelImageName; };
  return absl::c_any_of(files, holds_level) ? Mark() : absl::OkStatus();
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
