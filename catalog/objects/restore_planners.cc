// SPDX-License-Identifier: Apache-2.0
#include "catalog/objects/restore_planners.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "catalog/objects/object_facts.h"
#include "catalog/protocol/version_ids.h"

namespace ballast::s3 {
namespace {

// True for a version and the copy that an earlier rewind made of it, which may have encrypted it.
bool IsCopyOf(const v1::ObjectInfo& copy, const v1::ObjectInfo& version) {
  const bool has_encrypted = IsEncrypted(copy) && !IsEncrypted(version);
  const auto copied = [&](const v1::ObjectInfo& object) {
    std::map<absl::string_view, absl::string_view> entries;
    for (const v1::UserMetadata& entry : object.metadata()) entries[entry.name()] = entry.value();
    entries.erase(kKeptIdName);
    if (!has_encrypted) return entries;
    entries.erase(kEncryptionName);
    entries[kEtagName] = "";  // it may be computed
    return entries;
  };
  if (copied(copy) != copied(version)) return false;
  return has_encrypted
             ? PlainSizeOf(copy) == version.size_bytes() && EtagOf(copy) == EtagOf(version)
             : copy.size_bytes() == version.size_bytes() && copy.crc32c() == version.crc32c();
}

uint64_t WrittenUnixMs(const v1::ObjectInfo& object) {
  return object.first_modified_unix_ms() != 0 ? object.first_modified_unix_ms()
                                              : object.modified_unix_ms();
}

std::optional<absl::Time> ParseMoment(absl::string_view text, absl::Time now, absl::TimeZone zone) {
  for (const char* format : {"%Y-%m-%dT%H:%M:%E*S%Ez", "%Y-%m-%dT%H:%M:%E*S", "%Y-%m-%d %H:%M:%E*S",
                             "%Y-%m-%dT%H:%M", "%Y-%m-%d %H:%M", "%Y-%m-%d"}) {
    if (absl::Time time; absl::ParseTime(format, text, zone, &time, nullptr)) return time;
  }
  // As `ballast ls` prints it.
  if (absl::Time time; absl::ParseTime("%Y-%m-%d %H:%M:%E*S UTC", text, &time, nullptr))
    return time;
  absl::Duration ago;
  if (uint32_t days = 0; absl::ConsumeSuffix(&text, "d")) {
    if (absl::SimpleAtoi(text, &days)) ago = absl::Hours(24) * days;
  } else if (!absl::ParseDuration(text, &ago)) {
    return std::nullopt;
  }
  return ago > absl::ZeroDuration() ? std::optional(now - ago) : std::nullopt;
}

}  // namespace

RewindPlanner::Entry& RewindPlanner::Add(const v1::ObjectInfo& object, uint64_t removed_unix_ms) {
  Entry& entry = entries_[object.generation()];
  entry.written_unix_ms = WrittenUnixMs(object);
  entry.removed_unix_ms = removed_unix_ms;
  entry.newest_until_unix_ms =
      object.noncurrent_unix_ms() != 0 ? object.noncurrent_unix_ms() : removed_unix_ms;
  if (entry.newest_until_unix_ms > to_unix_ms_)
    entry.object = std::make_unique<v1::ObjectInfo>(object);
  return entry;
}

void RewindPlanner::AddEntry(const v1::ObjectInfo& entry) {
  if (!newest_.has_value()) newest_ = entry;
  Add(entry, kNever);
}

void RewindPlanner::AddDeleted(const v1::DeletedEntry& deleted) {
  if (deleted.removed_unix_ms() <= to_unix_ms_) return;
  Add(deleted.object(), deleted.removed_unix_ms()).restored_generation =
      deleted.restored_generation();
}

const RewindPlanner::Entry* RewindPlanner::FindThen() const {
  const Entry* then = nullptr;
  // An entry that outlasted an older one's last moment as the newest was written after that moment,
  // whatever time an import gave it.
  uint64_t older_newest_until = kNever;
  for (auto it = entries_.rbegin(); it != entries_.rend(); ++it) {
    const Entry& entry = it->second;
    if (entry.written_unix_ms <= to_unix_ms_ && entry.removed_unix_ms <= older_newest_until)
      then = &entry;
    if (entry.newest_until_unix_ms > to_unix_ms_)
      older_newest_until = std::min(older_newest_until, entry.newest_until_unix_ms);
  }
  return then;
}

RewindStep RewindPlanner::Finish(const std::string& key) {
  const Entry* const then = FindThen();
  const bool lost = then != nullptr && then->object == nullptr;
  const v1::ObjectInfo* wanted = then == nullptr ? nullptr : then->object.get();
  if (wanted != nullptr && wanted->is_delete_marker()) wanted = nullptr;
  // A restored entry has passed its content on.
  const Entry* holder = then;
  while (wanted != nullptr && entries_.contains(holder->restored_generation) &&
         holder->restored_generation > holder->object->generation() &&
         entries_.at(holder->restored_generation).object != nullptr) {
    holder = &entries_.at(holder->restored_generation);
    wanted = holder->object.get();
  }
  v1::ObjectInfo absent;
  absent.set_key(key);
  absent.set_is_delete_marker(true);
  RewindStep step = PlanRewindTo(newest_.value_or(absent), wanted);
  if (lost) {
    step.kind = RewindStep::Kind::kLost;
  } else if (step.kind == RewindStep::Kind::kRestore && holder->removed_unix_ms != kNever) {
    step.kind = RewindStep::Kind::kUndelete;
  } else if (step.kind == RewindStep::Kind::kDelete && then == nullptr) {
    const v1::ObjectInfo* const first = entries_.rbegin()->second.object.get();
    step.needs_all_removals = first != nullptr && first->version_id() == 0;
    step.first_written_unix_ms = entries_.rbegin()->second.written_unix_ms;
  }
  newest_.reset();
  entries_.clear();
  return step;
}

RewindStep PlanRewindTo(const v1::ObjectInfo& newest, const v1::ObjectInfo* then) {
  const bool exists = !newest.is_delete_marker();
  RewindStep step{.key = newest.key(), .current_generation = exists ? newest.generation() : 0};
  if (then == nullptr) {
    if (exists) step.kind = RewindStep::Kind::kDelete;
  } else if (!exists || !IsCopyOf(newest, *then)) {
    step.kind = RewindStep::Kind::kRestore;
    step.version = *then;
  }
  return step;
}

absl::StatusOr<absl::Time> ParseRewindTime(absl::string_view text, absl::Time now,
                                           absl::TimeZone zone, absl::string_view flag) {
  const std::optional<absl::Time> time = ParseMoment(text, now, zone);
  if (!time.has_value() || *time < absl::UnixEpoch()) {
    return absl::InvalidArgumentError(
        absl::StrCat(flag, ": '", text,
                     "' is not a time; use 2026-12-24T18:00:00Z, '2026-12-24 19:00' or an age such "
                     "as 90m or 2d"));
  }
  if (*time > now) {
    return absl::InvalidArgumentError(absl::StrCat(flag, ": '", text, "' is in the future"));
  }
  return *time;
}

void UndeletePlanner::AddEntry(const v1::ObjectInfo& entry) {
  if (key_.version.has_value()) return;
  if (entry.is_delete_marker()) {
    key_.markers.push_back(entry);
  } else {
    key_.version = entry;
  }
}

uint64_t UndeletePlanner::Key::newest_generation() const {
  if (!markers.empty()) return markers.front().generation();
  return version.has_value() ? version->generation() : 0;
}

uint64_t UndeletePlanner::Key::DeletedUnixMs(const v1::ObjectInfo& marker) const {
  const v1::ObjectInfo* first = &marker;
  while (restored_markers.contains(first->generation()))
    first = &restored_markers.at(first->generation());
  return first->modified_unix_ms();
}

void UndeletePlanner::AddDeleted(const v1::DeletedEntry& deleted) {
  const v1::ObjectInfo& object = deleted.object();
  const uint64_t became = deleted.restored_generation();
  key_.has_deleted |= !object.is_delete_marker();
  if (options_.generation.has_value()) {
    if (!object.is_delete_marker() && object.generation() == *options_.generation)
      key_.wanted = deleted;
    return;
  }
  const bool replaced = deleted.cause() == v1::DeletedEntry::CAUSE_REPLACED;
  const bool is_missing = became == 0 && !replaced && Selects(deleted);
  if (object.is_delete_marker()) {
    if (became > object.generation()) key_.restored_markers[became] = object;
    if (options_.since_unix_ms == 0) return;
    if (is_missing && !key_.wanted.has_value()) key_.purged_marker = object;
  } else if (!key_.wanted.has_value() && deleted.removed_unix_ms() >= options_.since_unix_ms) {
    // An object stands in the way only of one that was current when it was deleted.
    if (!key_.exists() || (!replaced && object.noncurrent_unix_ms() == 0)) key_.wanted = deleted;
  }
  if (!options_.all_versions || key_.is_restored) return;
  key_.is_restored = became != 0 && became == key_.newest_generation();
  if (is_missing) key_.missing.push_back(object);
}

bool UndeletePlanner::Selects(const v1::DeletedEntry& deleted) const {
  return options_.generation.has_value() ||
         (deleted.removed_unix_ms() >= options_.since_unix_ms &&
          (options_.expired || deleted.cause() != v1::DeletedEntry::CAUSE_EXPIRED));
}

UndeleteStep UndeletePlanner::Finish(const std::string& key) {
  Key known = std::exchange(key_, {});
  UndeleteStep step{.key = key, .has_deleted = known.has_deleted || !known.markers.empty()};
  std::erase_if(known.missing, [&](const v1::ObjectInfo& entry) {
    return entry.is_delete_marker() && known.DeletedUnixMs(entry) >= options_.since_unix_ms;
  });
  if (known.exists()) {
    step.current_generation = known.version->generation();
    step.current_bytes = known.version->size_bytes();
  }
  if (known.is_restored && !known.missing.empty()) {
    step.kind = UndeleteStep::Kind::kRestore;
    step.entries.assign(known.missing.rbegin(), known.missing.rend());
  } else if (known.exists()) {
    PlanExisting(known, step);
  } else {
    PlanAbsent(known, step);
  }
  step.stays_deleted = step.entries.empty() ? step.has_deleted && !known.exists()
                                            : step.entries.back().is_delete_marker();
  return step;
}

void UndeletePlanner::PlanExisting(Key& key, UndeleteStep& step) const {
  using Kind = UndeleteStep::Kind;
  if (!key.wanted.has_value() || !Selects(*key.wanted)) return;
  const uint64_t became = key.wanted->restored_generation();
  if (became == step.current_generation || key.is_restored) {
    step.kind = Kind::kDone;
  } else if (became == 0 || options_.generation.has_value()) {
    step.kind = options_.overwrite ? Kind::kRestore : Kind::kOccupied;
    step.entries = {key.wanted->object()};
  }
}

void UndeletePlanner::PlanAbsent(Key& key, UndeleteStep& step) const {
  using Kind = UndeleteStep::Kind;
  if (options_.generation.has_value()) {
    if (!key.wanted.has_value()) return;
    step.kind = Kind::kRestore;
    step.entries = {key.wanted->object()};
    return;
  }
  // The markers hid the version that is left, unless a newer one was still there.
  if (key.version.has_value() &&
      (!key.wanted.has_value() || key.wanted->object().generation() < key.version->generation() ||
       key.wanted->removed_unix_ms() < key.markers.back().modified_unix_ms())) {
    if (key.DeletedUnixMs(key.markers.back()) < options_.since_unix_ms) {
      if (key.is_restored) step.kind = Kind::kDone;
      return;
    }
    step.kind = options_.keeps_markers ? Kind::kCopy : Kind::kRemoveMarkers;
    step.entries = {*key.version};
    step.markers.assign(key.markers.rbegin(), key.markers.rend());
    return;
  }
  if (!key.wanted.has_value() || !Selects(*key.wanted)) return;
  const v1::DeletedEntry& wanted = *key.wanted;
  // What followed it has been erased, so it is not what the key had last.
  if (wanted.restored_generation() != 0 ||
      (wanted.cause() == v1::DeletedEntry::CAUSE_REPLACED && key.markers.empty())) {
    return;
  }
  const uint64_t hidden_unix_ms = key.purged_marker.has_value()
                                      ? key.DeletedUnixMs(*key.purged_marker)
                                      : wanted.object().noncurrent_unix_ms();
  const bool was_hidden =
      hidden_unix_ms != 0 && hidden_unix_ms < (key.markers.empty() ? options_.purged_since_unix_ms
                                                                   : options_.since_unix_ms);
  // Its versions then return only behind their marker.
  const bool has_all =
      !key.version.has_value() && !key.missing.empty() &&
      (was_hidden ? key.missing.front().is_delete_marker()
                  : key.missing.front().generation() == wanted.object().generation());
  if (was_hidden && !has_all) return;
  step.kind = Kind::kRestore;
  if (has_all) {
    step.entries.assign(key.missing.rbegin(), key.missing.rend());
  } else {
    step.entries = {wanted.object()};
  }
}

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
