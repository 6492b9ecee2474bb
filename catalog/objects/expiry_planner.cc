// SPDX-License-Identifier: Apache-2.0
#include "catalog/objects/expiry_planner.h"

#include <algorithm>
#include <utility>

#include "catalog/objects/object_facts.h"

namespace ballast::s3 {

ExpiryPlanner::ExpiryPlanner(LifecycleRule rule, absl::Time now, ClockHistory clocks)
    : rule_(std::move(rule)), now_(now), clocks_(std::move(clocks)) {
  if (!clocks_.HasReached(rule_.object_date, now_)) rule_.object_date = absl::InfiniteFuture();
}

bool ExpiryPlanner::HasWork() const {
  return rule_.object_age != absl::InfiniteDuration() || now_ >= rule_.object_date ||
         rule_.noncurrent_age != absl::InfiniteDuration() || rule_.removes_sole_markers;
}

void ExpiryPlanner::Add(const v1::ObjectInfo& entry, std::vector<client::Deletion>& deletions) {
  if (entry.key() != key_) {
    Finish(deletions);
    key_ = entry.key();
    newer_noncurrent_ = 0;
  }
  const absl::string_view name = absl::string_view(key_).substr(key_.find('/') + 1);
  const FilterFacts facts{PlainSizeOf(entry), MetadataOf(entry, kTaggingName)};
  client::Deletion deletion{.key = key_,
                            .if_generation_match = entry.generation(),
                            .if_modified_unix_ms = entry.modified_unix_ms()};
  deletion.new_version.emplace().mutable_origin()->set_type(v1::EVENT_TYPE_EXPIRY);
  v1::ExpiryCondition condition;
  // An entry's own times count, so that a backdated object cannot take younger versions with it. Below
  // feature level 7, a backdated successor could also set a time before the entry's own.
  uint64_t since = clocks_.AgeStart(entry.modified_unix_ms(), now_);
  if (entry.noncurrent_unix_ms() != 0) {
    since = std::max(since, clocks_.AgeStart(entry.noncurrent_unix_ms(), now_));
  }
  if (!object_.empty()) {
    if (now_ >= absl::FromUnixMillis(static_cast<int64_t>(since)) + rule_.object_age) {
      deletion.version_id = entry.version_id();
      deletion.expiry.emplace().set_noncurrent_unix_ms(entry.noncurrent_unix_ms());
      deletions.push_back(std::move(deletion));
      return;
    }
  }
  if (!rule_.tags.empty())
    client::AddMetadata({{kTaggingName, std::string(facts.tags)}}, condition);
  if (entry.noncurrent_unix_ms() != 0) {
    if (newer_noncurrent_++ < rule_.noncurrent_kept ||
        now_ < rule_.NoncurrentExpiry(name, since, facts)) {
      marker_.reset();
      return;
    }
    condition.set_noncurrent_unix_ms(entry.noncurrent_unix_ms());
    condition.set_newer_noncurrent_min(rule_.noncurrent_kept);
    deletion.version_id = entry.version_id();
  } else if (now_ < rule_.ObjectExpiry(name, since, facts) &&
             !(entry.is_delete_marker() && rule_.removes_sole_markers &&
               rule_.Selects(name, facts))) {
    return;
  } else if (entry.is_delete_marker()) {
    condition.set_sole_entry(true);
    deletion.version_id = entry.version_id();
  }
  if (condition.ByteSizeLong() > 0) deletion.expiry = condition;
  if (condition.sole_entry()) {
    marker_ = std::move(deletion);
  } else if (rule_.expires_all_versions && entry.noncurrent_unix_ms() == 0) {
    object_ = {deletion, deletion};
    object_.front().version_id = entry.version_id();
    object_.front().expiry.emplace(condition).set_sole_entry(true);
  } else {
    deletions.push_back(std::move(deletion));
  }
}

void ExpiryPlanner::Finish(std::vector<client::Deletion>& deletions) {
  if (marker_.has_value()) deletions.push_back(*std::exchange(marker_, std::nullopt));
  for (client::Deletion& one : std::exchange(object_, {})) deletions.push_back(std::move(one));
}

}  // namespace ballast::s3
