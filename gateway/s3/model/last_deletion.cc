// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/last_deletion.h"

#include <algorithm>

namespace ballast::s3 {

void LastDeletion::AddEntry(const v1::ObjectInfo& entry) {
  if (entry.is_delete_marker()) markers_[entry.generation()] = entry.modified_unix_ms();
}

void LastDeletion::AddDeleted(const v1::DeletedEntry& deleted) {
  if (deleted.object().is_delete_marker()) {
    markers_.erase(deleted.restored_generation());  // restoring a marker deletes nothing
    AddEntry(deleted.object());
  } else if (deleted.cause() == v1::DeletedEntry::CAUSE_DELETED ||
             deleted.cause() == v1::DeletedEntry::CAUSE_RETAINED) {
    Add(deleted.removed_unix_ms());
  }
}

void LastDeletion::FinishKey() {
  for (const auto& [generation, unix_ms] : markers_) Add(unix_ms);
  markers_.clear();
}

void LastDeletion::Add(uint64_t unix_ms) {
  if (unix_ms > until_unix_ms_) return;
  Times& times = times_[unix_ms / kPauseMs];
  times.first_unix_ms = std::min(times.first_unix_ms, unix_ms);
  times.last_unix_ms = std::max(times.last_unix_ms, unix_ms);
}

std::optional<uint64_t> LastDeletion::BeginUnixMs() const {
  std::optional<uint64_t> begin;
  for (auto it = times_.rbegin(); it != times_.rend(); ++it) {
    if (begin.has_value() && *begin - it->second.last_unix_ms >= kPauseMs) break;
    begin = it->second.first_unix_ms;
  }
  return begin;
}

}  // namespace ballast::s3
