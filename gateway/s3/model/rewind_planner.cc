// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/rewind_planner.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/master/metadata_client.h"
#include "gateway/s3/model/version_ids.h"

namespace ballast::s3 {
namespace {

// True for a version and the copy that an earlier rewind made of it.
bool HaveSameContent(const v1::ObjectInfo& a, const v1::ObjectInfo& b) {
  const auto copied = [](const v1::ObjectInfo& version) {
    std::vector<std::pair<absl::string_view, absl::string_view>> entries;
    for (const v1::UserMetadata& entry : version.metadata()) {
      if (entry.name() != kKeptIdName) entries.emplace_back(entry.name(), entry.value());
    }
    return entries;
  };
  return a.size_bytes() == b.size_bytes() && a.crc32c() == b.crc32c() && copied(a) == copied(b);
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

std::optional<RewindStep> RewindPlanner::Add(const v1::ObjectInfo& entry) {
  std::optional<RewindStep> step;
  if (newest_.has_value() && newest_->key() != entry.key()) step = Finish();
  if (!newest_.has_value()) {
    newest_ = entry;
  } else if (entry.noncurrent_unix_ms() > std::max(to_unix_ms_, successor_unix_ms_)) {
    then_.reset();  // the newer entries claim an earlier time, but were written later
  }
  successor_unix_ms_ = entry.modified_unix_ms();
  if (!then_.has_value() && entry.modified_unix_ms() <= to_unix_ms_) then_ = entry;
  return step;
}

std::optional<RewindStep> RewindPlanner::Finish() {
  if (!newest_.has_value()) return std::nullopt;
  const v1::ObjectInfo newest = *std::exchange(newest_, std::nullopt);
  const std::optional<v1::ObjectInfo> then = std::exchange(then_, std::nullopt);
  const bool lost = then.has_value() && then->noncurrent_unix_ms() != 0 &&
                    then->noncurrent_unix_ms() <= to_unix_ms_;
  RewindStep step = PlanRewindTo(
      newest, !lost && then.has_value() && !then->is_delete_marker() ? &*then : nullptr);
  if (lost) step.kind = RewindStep::Kind::kLost;
  return step;
}

RewindStep PlanRewindTo(const v1::ObjectInfo& newest, const v1::ObjectInfo* then) {
  const bool exists = !newest.is_delete_marker();
  RewindStep step{.key = newest.key(), .current_generation = exists ? newest.generation() : 0};
  if (then == nullptr) {
    if (exists) step.kind = RewindStep::Kind::kDelete;
  } else if (!exists || !HaveSameContent(newest, *then)) {
    step.kind = RewindStep::Kind::kRestore;
    step.version = *then;
  }
  return step;
}

void UnversionedRewindPlanner::AddDeleted(const v1::DeletedEntry& deleted) {
  if (deleted.removed_unix_ms() > to_unix_ms_) first_removed_ = deleted;
}

RewindStep UnversionedRewindPlanner::Finish(const std::string& key) {
  const std::optional<v1::ObjectInfo> current = std::exchange(current_, std::nullopt);
  const std::optional<v1::DeletedEntry> removed = std::exchange(first_removed_, std::nullopt);
  RewindStep step{.key = key,
                  .current_generation = current.has_value() ? current->generation() : 0};
  if (!removed.has_value()) {
    if (current.has_value() && WrittenUnixMs(*current) > to_unix_ms_)
      step.kind = RewindStep::Kind::kDelete;
  } else if (WrittenUnixMs(removed->object()) > to_unix_ms_) {
    if (current.has_value()) step.kind = RewindStep::Kind::kDelete;
  } else if (!current.has_value() || (removed->restored_generation() != current->generation() &&
                                      !HaveSameContent(*current, removed->object()))) {
    step.kind = RewindStep::Kind::kUndelete;
    step.version = removed->object();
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
