// SPDX-License-Identifier: Apache-2.0
#include "common/raft/format_marker.h"

#include "absl/algorithm/container.h"
#include "common/base/status_macros.h"
#include "common/raft/level_rules.h"
#include "common/raft/membership.h"

namespace ballast {

absl::Status FormatMarker::BeforeWriting(const std::vector<WalRecord>& records) {
  bool level = false;
  bool membership = false;
  for (const WalRecord& record : records) {
    if (const auto* batch = std::get_if<WalEntries>(&record)) {
      uint64_t index = batch->first;
      for (const LogEntry& entry : batch->entries) {
        level |= IsLevelRecord(*entry.payload);
        membership |= entry.type == EntryType::kChange && index > kFormattedVersion;
        ++index;
      }
    }
  }
  return Mark(level, membership);
}

absl::Status FormatMarker::BeforeCommitting(const std::vector<SnapshotFile>& files) {
  const auto has = [&files](absl::string_view name) {
    return absl::c_any_of(files, [name](const SnapshotFile& file) { return file.name == name; });
  };
  return Mark(has(kLevelImageName), has(kMembersImageName));
}

absl::Status FormatMarker::Mark(bool level, bool membership) {
  if (!level && !membership) {
    return absl::OkStatus();
  }
  absl::MutexLock lock(&mu_);
  if (level && mark_) {
    RETURN_IF_ERROR(mark_());
    mark_ = nullptr;
  }
  if (membership && mark_membership_) {
    RETURN_IF_ERROR(mark_membership_());
    mark_membership_ = nullptr;
  }
  return absl::OkStatus();
}

}  // namespace ballast
