// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/rewind_planner.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/master/metadata_client.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/version_ids.h"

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

}  // namespace ballast::s3
