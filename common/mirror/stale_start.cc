// SPDX-License-Identifier: Apache-2.0
#include "common/mirror/stale_start.h"

#include <utility>

#include "absl/algorithm/container.h"

namespace ballast::mirror {
namespace {

// As an end_lsn: the copy has none of that epoch's writes.
constexpr uint64_t kFirstLsn = 1;

const Record* RecordThatKnows(const std::vector<Finding>& findings,
                              const std::vector<uint64_t>& epochs) {
  for (const Finding& disk : findings) {
    if (!disk.record.has_value()) continue;
    const Record& record = *disk.record;
    if (absl::c_all_of(epochs, [&](uint64_t id) { return record.Find(id) != nullptr; })) {
      return &record;
    }
  }
  return nullptr;
}

}  // namespace

std::vector<StaleStart> PlanStaleStarts(const std::vector<Finding>& findings,
                                        std::map<size_t, uint64_t> kept, uint64_t new_epoch) {
  if (kept.empty()) return {};
  std::vector<uint64_t> epochs;
  for (size_t i = 0; i < findings.size(); ++i) {
    const std::optional<Record>& record = findings[i].record;
    if (!record.has_value()) continue;
    epochs.push_back(record->epoch);
    if (record->holds_copy && findings[i].has_metadata) kept[i] = record->epoch;
  }
  const Record* const newest = RecordThatKnows(findings, epochs);
  if (newest == nullptr) return {};
  const auto epochs_held = [&](size_t disk) -> size_t {
    const Epoch* const last = newest->Find(kept.at(disk));
    return last == nullptr ? 0 : last - newest->history.data() + 1;
  };
  std::vector<StaleStart> starts;
  for (const auto& [disk, epoch] : kept) {
    Record record = *newest;
    for (size_t i = epochs_held(disk); i < record.history.size(); ++i) {
      record.history[i].end_lsn = kFirstLsn;
    }
    ExtendHistory(record, {.id = new_epoch}, epochs);
    record.epoch = new_epoch;
    record.holds_copy = true;
    for (Place& place : record.places) place.holds_copy = place.path == findings[disk].path;
    std::vector<Finding> after = findings;
    after[disk].record = record;
    if (RankCopies(after).ok()) starts.push_back({disk, std::move(record)});
  }
  absl::c_stable_sort(starts, [&](const StaleStart& a, const StaleStart& b) {
    return epochs_held(a.disk) > epochs_held(b.disk);
  });
  return starts;
}

}  // namespace ballast::mirror
