// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <vector>

#include "absl/strings/string_view.h"
#include "services/master/metadata/bucket_rules.h"

namespace ballast::master {

// The bucket rules of one shard. Every shard has those of every bucket, so equal rules are stored
// once in a process. Rules with snapshots or an undo window hold state of the shard, and are its own.
// A returned pointer is valid until the bucket's next Set or Erase.
class RuleTable {
 public:
  using Rules = v1::master_log::BucketRules;
  using Entries = std::vector<std::shared_ptr<const Rules>>;

  RuleTable() = default;
  RuleTable(RuleTable&&) = default;
  RuleTable& operator=(RuleTable&&) = default;

  // Null if the bucket has none.
  const Rules* Find(absl::string_view bucket) const;
  // Also null unless they have snapshots or an undo window, which the caller must not remove.
  Rules* FindOwn(absl::string_view bucket);
  void Set(const Rules& rules);
  void Erase(absl::string_view bucket);

  // Ordered by bucket.
  const Entries& entries() const { return entries_; }

 private:
  Entries::const_iterator LowerBound(absl::string_view bucket) const;

  Entries entries_;
};

}  // namespace ballast::master
