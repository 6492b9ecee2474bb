// SPDX-License-Identifier: Apache-2.0
#include "catalog/objects/expiry_planner.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "catalog/objects/object_facts.h"
#include "common/base/byte_units.h"

namespace ballast::s3 {
namespace {

// As in Amazon S3, smaller objects keep their class unless the rule's filter has a size.
constexpr uint64_t kTransitionBytesMin = KiB(128);

}  // namespace

ExpiryPlanner::ExpiryPlanner(std::vector<LifecycleRule> rules, absl::Time now, ClockHistory clocks,
                             bool archives_small)
    : rules_(std::move(rules)),
      now_(now),
      clocks_(std::move(clocks)),
      archives_small_(archives_small) {
  for (LifecycleRule& rule : rules_) {
    if (!clocks_.HasReached(rule.object_date, now_)) rule.object_date = absl::InfiniteFuture();
    std::erase_if(rule.transitions, [this](const Transition& one) {
      return one.age == absl::InfiniteDuration() && !clocks_.HasReached(one.date, now_);
    });
  }
  std::erase_if(rules_, [this](const LifecycleRule& rule) {
    return rule.object_age == absl::InfiniteDuration() && now_ < rule.object_date &&
           rule.noncurrent_age == absl::InfiniteDuration() && !rule.removes_sole_markers &&
           rule.transitions.empty();
  });
  // The first due rule decides, so those that delete the most come first.
  std::ranges::stable_sort(rules_, {}, [](const LifecycleRule& rule) {
    return rule.expires_all_versions ? rule.object_age : absl::InfiniteDuration();
  });
}

const LifecycleRule* ExpiryPlanner::DueRule(const v1::ObjectInfo& entry,
                                            uint64_t since_unix_ms) const {
  const absl::string_view name = absl::string_view(key_).substr(key_.find('/') + 1);
  const FilterFacts facts{PlainSizeOf(entry), DecodeTags(MetadataOf(entry, kTaggingName))};
  const auto due = std::ranges::find_if(rules_, [&](const LifecycleRule& rule) {
    if (entry.noncurrent_unix_ms() != 0) {
      return newer_noncurrent_ >= rule.noncurrent_kept &&
             now_ >= rule.NoncurrentExpiry(name, since_unix_ms, facts);
    }
    return entry.is_delete_marker() && rule.removes_sole_markers
               ? rule.Selects(name, facts)
               : now_ >= rule.ObjectExpiry(name, since_unix_ms, facts);
  });
  return due == rules_.end() ? nullptr : &*due;
}

void ExpiryPlanner::PlanTransition(const v1::ObjectInfo& entry, uint64_t since_unix_ms) {
  // What a fork inherits is stored by its parent.
  if (entry.is_delete_marker() || !entry.parent_key().empty()) return;
  const StorageClass now = StorageClassNamed(StorageClassOf(entry));
  StorageClass next = now;
  for (const LifecycleRule& rule : rules_) {
    for (const Transition& one : rule.transitions) {
      const bool takes_small = rule.size_above.has_value() || rule.size_below.has_value() ||
                               (archives_small_ && one.to >= StorageClass::kGlacier);
      if (one.to > next && one.of_noncurrent == (entry.noncurrent_unix_ms() != 0) &&
          newer_noncurrent_ >= one.noncurrent_kept && now_ >= one.TimeFor(since_unix_ms) &&
          (takes_small || PlainSizeOf(entry) >= kTransitionBytesMin) &&
          rule.Selects(absl::string_view(key_).substr(key_.find('/') + 1),
                       {PlainSizeOf(entry), DecodeTags(MetadataOf(entry, kTaggingName))})) {
        next = one.to;
      }
    }
  }
  if (next != now) transitions_.push_back({key_, entry.version_id(), entry.generation(), next});
}

void ExpiryPlanner::Add(const v1::ObjectInfo& entry, std::vector<client::Deletion>& deletions) {
  if (entry.key() != key_) {
    Finish(deletions);
    key_ = entry.key();
    newer_noncurrent_ = 0;
  }
  const bool is_noncurrent = entry.noncurrent_unix_ms() != 0;
  // An entry's own times count, so that a backdated object cannot take younger versions with it. Below
  // feature level 7, a backdated successor could also set a time before the entry's own.
  uint64_t since = clocks_.AgeStart(entry.modified_unix_ms(), now_);
  if (is_noncurrent) since = std::max(since, clocks_.AgeStart(entry.noncurrent_unix_ms(), now_));
  const bool goes_with_object =
      !object_.empty() && now_ >= absl::FromUnixMillis(static_cast<int64_t>(since)) + object_age_;
  const LifecycleRule* const rule = goes_with_object ? nullptr : DueRule(entry, since);
  if (!goes_with_object && rule == nullptr) {
    PlanTransition(entry, since);
    if (is_noncurrent) {
      ++newer_noncurrent_;
      marker_.reset();
    }
    return;
  }
  client::Deletion deletion{.key = key_,
                            .if_generation_match = entry.generation(),
                            .if_modified_unix_ms = entry.modified_unix_ms()};
  deletion.new_version.emplace().mutable_origin()->set_type(v1::EVENT_TYPE_EXPIRY);
  if (goes_with_object) {
    deletion.version_id = entry.version_id();
    deletion.expiry.emplace().set_noncurrent_unix_ms(entry.noncurrent_unix_ms());
    deletions.push_back(std::move(deletion));
    return;
  }
  v1::ExpiryCondition condition;
  if (!rule->tags.empty()) {
    client::AddMetadata({{kTaggingName, std::string(MetadataOf(entry, kTaggingName))}}, condition);
  }
  if (is_noncurrent) {
    condition.set_noncurrent_unix_ms(entry.noncurrent_unix_ms());
    condition.set_newer_noncurrent_min(rule->noncurrent_kept);
    deletion.version_id = entry.version_id();
  } else if (entry.is_delete_marker()) {
    condition.set_sole_entry(true);
    deletion.version_id = entry.version_id();
  }
  if (condition.ByteSizeLong() > 0) deletion.expiry = condition;
  if (condition.sole_entry()) {
    marker_ = std::move(deletion);
  } else if (rule->expires_all_versions && !is_noncurrent) {
    object_ = {deletion, deletion};
    object_.front().version_id = entry.version_id();
    object_.front().expiry.emplace(condition).set_sole_entry(true);
    object_age_ = rule->object_age;
  } else {
    deletions.push_back(std::move(deletion));
  }
}

void ExpiryPlanner::Finish(std::vector<client::Deletion>& deletions) {
  if (marker_.has_value()) deletions.push_back(*std::exchange(marker_, std::nullopt));
  for (client::Deletion& one : std::exchange(object_, {})) deletions.push_back(std::move(one));
}

std::vector<std::string> OutermostPrefixes(absl::Span<const LifecycleRule> rules) {
  std::vector<absl::string_view> all;
  for (const LifecycleRule& rule : rules) all.emplace_back(rule.prefix);
  std::ranges::sort(all);
  std::vector<std::string> outermost;
  for (const absl::string_view prefix : all) {
    if (outermost.empty() || !absl::StartsWith(prefix, outermost.back()))
      outermost.emplace_back(prefix);
  }
  return outermost;
}

}  // namespace ballast::s3
