// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "absl/types/span.h"
#include "catalog/buckets/expiry_clock.h"
#include "catalog/documents/lifecycle_rules.h"
#include "client/object/versions.h"

namespace ballast::s3 {

// Decides what a bucket's lifecycle rules delete or transition, in one pass over its entries in the order of ListVersions.
// Each deletion carries the conditions on which it was decided, so that the master checks them again. Memory
// does not depend on the number of versions. Pure.
class ExpiryPlanner {
 public:
  struct ClassChange {
    std::string key;
    uint64_t version_id = 0;
    uint64_t generation = 0;
    StorageClass to = StorageClass::kStandard;
  };

  // `archives_small`: the bucket's minimum size for transitions is varies_by_storage_class.
  ExpiryPlanner(std::vector<LifecycleRule> rules, absl::Time now, ClockHistory clocks = {},
                bool archives_small = false);

  // Those that can delete or transition an entry at this time.
  const std::vector<LifecycleRule>& rules() const { return rules_; }

  // Both append to `deletions`, which are to be made in order.
  void Add(const v1::ObjectInfo& entry, std::vector<client::Deletion>& deletions);
  void Finish(std::vector<client::Deletion>& deletions);
  // Of the entries that were added since the last call, and are not deleted.
  std::vector<ClassChange> TakeTransitions() { return std::exchange(transitions_, {}); }

 private:
  void PlanTransition(const v1::ObjectInfo& entry, uint64_t since_unix_ms);
  // Null if no rule deletes the entry, whose age counts from `since_unix_ms`.
  const LifecycleRule* DueRule(const v1::ObjectInfo& entry, uint64_t since_unix_ms) const;

  std::vector<LifecycleRule> rules_;
  const absl::Time now_;
  const ClockHistory clocks_;
  const bool archives_small_;
  std::vector<ClassChange> transitions_;
  std::string key_;
  uint32_t newer_noncurrent_ = 0;  // of the key, and not deleted
  // The key's current marker, if it is due and no older entry has been kept.
  std::optional<client::Deletion> marker_;
  // The key's object, if it expires with all versions: its deletion by id, and then the ordinary one,
  // which takes effect only if some entry has stayed.
  std::vector<client::Deletion> object_;
  absl::Duration object_age_;  // of that object's rule
};

// The fewest prefixes that cover those of the rules, in order. No key is below two of them.
std::vector<std::string> OutermostPrefixes(absl::Span<const LifecycleRule> rules);

}  // namespace ballast::s3
