// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/history/kept_windows.h"

#include <vector>

namespace ballast::master {

uint64_t RecordBytesThatGiveWay(const DeletedEntries& deleted) {
  uint64_t bytes = 0;
  for (const auto& [id, state] : deleted.states()) {
    if (!state.retained() && !state.has_window_ms()) bytes += state.stored_bytes();
  }
  return bytes;
}

uint64_t ObjectBytesThatStay(const DeletedEntries& deleted) {
  uint64_t bytes = 0;
  for (const auto& [id, state] : deleted.states()) {
    if (!state.retained() && state.has_window_ms()) bytes += state.bytes();
  }
  return bytes;
}

void EndDefaultWindows(DoomedList& doomed, uint64_t now_ms, uint64_t until_ms,
                       absl::FunctionRef<uint64_t(const DoomedEntry&)> own_window_ms) {
  doomed.DueBy(now_ms, /*keeps_windows=*/true, until_ms);
  std::vector<Generation> due;
  for (auto it = doomed.entries().lower_bound({now_ms, Generation()});
       it != doomed.entries().end() && it->second.due_ms == now_ms; ++it) {
    if (it->second.restorable() && it->second.undo == mlog::Doomed::UNDO_GRACE)
      due.push_back(it->second.generation);
  }
  for (const Generation generation : due) {
    const uint64_t held_ms = own_window_ms(*doomed.Find(generation));
    doomed.Reschedule(generation, now_ms + held_ms,
                      held_ms > 0 ? mlog::Doomed::UNDO_WINDOW : mlog::Doomed::UNDO_ENDED);
  }
}

}  // namespace ballast::master
