// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/rule_table.h"

#include <algorithm>
#include <utility>

#include "common/base/intern_pool.h"

namespace ballast::master {
namespace {

bool HoldsShardState(const RuleTable::Rules& rules) {
  return rules.has_snapshots() || rules.has_undo();
}

std::shared_ptr<const RuleTable::Rules> StoredCopyOf(const RuleTable::Rules& rules) {
  static auto* const kPool = new InternPool<RuleTable::Rules>;
  if (HoldsShardState(rules)) return std::make_shared<RuleTable::Rules>(rules);
  return kPool->Intern(rules.SerializeAsString(), rules);
}

}  // namespace

RuleTable::Entries::const_iterator RuleTable::LowerBound(absl::string_view bucket) const {
  return std::partition_point(entries_.begin(), entries_.end(),
                              [bucket](const auto& rules) { return rules->bucket() < bucket; });
}

const RuleTable::Rules* RuleTable::Find(absl::string_view bucket) const {
  const auto it = LowerBound(bucket);
  return it != entries_.end() && (*it)->bucket() == bucket ? it->get() : nullptr;
}

RuleTable::Rules* RuleTable::FindOwn(absl::string_view bucket) {
  const Rules* const rules = Find(bucket);
  return rules != nullptr && HoldsShardState(*rules) ? const_cast<Rules*>(rules) : nullptr;
}

void RuleTable::Set(const Rules& rules) {
  std::shared_ptr<const Rules> copy = StoredCopyOf(rules);
  const auto it = entries_.begin() + (LowerBound(rules.bucket()) - entries_.cbegin());
  if (it != entries_.end() && (*it)->bucket() == rules.bucket()) {
    *it = std::move(copy);
  } else {
    entries_.insert(it, std::move(copy));
  }
}

void RuleTable::Erase(absl::string_view bucket) {
  if (Find(bucket) != nullptr) entries_.erase(LowerBound(bucket));
}

}  // namespace ballast::master
