// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "common/types/feature_level.h"
#include "services/master/metadata/chunks/doomed_list.h"
#include "services/master/metadata/history/deleted_entries.h"

// What a shortage of space may take: the default undo window, but not one that a bucket was given.

namespace ballast::master {

inline constexpr FeatureLevel kKeptWindowsLevel = 14;

// Also true while a bucket's own window holds an entry that is due within the grace period.
// EndDefaultWindows finds that out.
inline bool GivesWay(const DoomedEntry& entry) {
  return !entry.retained() && entry.undo != mlog::Doomed::UNDO_WINDOW;
}

// The part of stored_bytes() that is in the default window.
uint64_t RecordBytesThatGiveWay(const DeletedEntries& deleted);
// The size of the objects in other windows.
uint64_t ObjectBytesThatStay(const DeletedEntries& deleted);

// As DoomedList::DueBy without `keeps_windows`, for the entries that give way. One for which
// `own_window_ms` is not 0 is due after that time instead, and no longer gives way.
void EndDefaultWindows(DoomedList& doomed, uint64_t now_ms, uint64_t until_ms,
                       absl::FunctionRef<uint64_t(const DoomedEntry&)> own_window_ms);

}  // namespace ballast::master
