// SPDX-License-Identifier: Apache-2.0
#include "services/master/fleet/protection_policy.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/types/buckets.h"
#include "common/types/usable_bytes.h"
#include "services/master/fleet/cluster_view.h"

namespace ballast::master {

ProtectionPolicy::ProtectionPolicy(const v1::Settings& settings, const FailureDomains& domains,
                                   size_t machines)
    : default_replicas_(settings.default_replicas()) {
  for (const v1::Protection& protection : settings.protections()) {
    rules_.try_emplace("", Rule{default_replicas_, {}, {}});
    rules_[protection.bucket()] = {
        protection.bucket().empty() ? default_replicas_ : protection.failures() + 1,
        protection.mode(), ErasureProfile::Of(protection)};
  }
  std::vector<uint32_t> counts;
  for (const auto& disks : domains) disks_ += counts.emplace_back(disks.size());
  for (uint32_t i = 0; i < automatic_.size(); ++i) {
    automatic_[i] = ChooseProfile(domains, i);
    compact_[i] = ChooseCompactProfile(domains, std::max(machines, domains.size()), i);
  }
  for (uint32_t i = 0; i < per_domain_.size(); ++i) per_domain_[i] = SpreadLimit(counts, i);
}

const ProtectionPolicy::Rule& ProtectionPolicy::RuleOf(absl::string_view bucket) const {
  const auto own = rules_.find(bucket);
  return (own == rules_.end() ? rules_.begin() : own)->second;
}

ErasureProfile ProtectionPolicy::Resolve(const Rule& rule, uint32_t replicas) const {
  const uint32_t failures = std::clamp(replicas, 1u, kReplicasMax) - 1;
  if (rule.mode == v1::ERASURE_MODE_FIXED && rule.fixed.valid() && rule.fixed.parity >= failures &&
      rule.fixed.fragments() <= disks_) {
    return rule.fixed;
  }
  if (rule.mode == v1::ERASURE_MODE_COMPACT) return compact_[failures];
  const bool codes = rule.mode == v1::ERASURE_MODE_AUTO || rule.mode == v1::ERASURE_MODE_FIXED;
  return codes ? automatic_[failures] : ErasureProfile();
}

std::optional<uint32_t> ProtectionPolicy::BucketReplicas(absl::string_view key) const {
  const auto own = rules_.find(BucketOfKey(key));
  if (own == rules_.end() || own->first.empty()) return std::nullopt;
  return own->second.replicas;
}

ErasureProfile ProtectionPolicy::ProfileFor(absl::string_view key,
                                            const ReplicaRule& replicas) const {
  if (!enabled() || replicas.source == v1::master_log::REPLICA_SOURCE_EXPLICIT) return {};
  return Resolve(RuleOf(BucketOfKey(key)), replicas.wanted);
}

std::string ProtectionPolicy::DescribePlacement(ErasureProfile profile) const {
  std::string text =
      absl::StrCat("it takes ", profile.fragments(), " working disks with free space");
  if (const uint32_t limit = FragmentsPerDomain(profile); limit < profile.fragments()) {
    absl::StrAppend(&text, ", at most ", limit, " of them in one machine or zone");
  }
  return text;
}

ErasureProfile ProtectionPolicy::ProfileOfBucket(absl::string_view bucket) const {
  return enabled() ? Resolve(RuleOf(bucket), RuleOf(bucket).replicas) : ErasureProfile();
}

}  // namespace ballast::master
