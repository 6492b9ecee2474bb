// SPDX-License-Identifier: Apache-2.0
#include "services/master/fleet/protection_policy.h"

#include <algorithm>

#include "common/types/buckets.h"
#include "common/types/usable_bytes.h"
#include "services/master/fleet/cluster_view.h"

namespace ballast::master {
namespace {

constexpr double kNarrowerMustGain = 1.1;

std::vector<uint32_t> DiskCounts(const FailureDomains& domains) {
  std::vector<uint32_t> counts;
  for (const auto& disks : domains) counts.push_back(static_cast<uint32_t>(disks.size()));
  return counts;
}

uint32_t SumOf(const std::vector<uint32_t>& counts) {
  uint32_t sum = 0;
  for (const uint32_t count : counts) sum += count;
  return sum;
}

}  // namespace

ErasureProfile ChooseProfile(const FailureDomains& domains, uint32_t failures) {
  const std::vector<uint32_t> counts = DiskCounts(domains);
  if (failures == 0 || failures > kParityFragmentsMax || domains.empty()) return {};
  const uint32_t domain_losses = std::min<uint32_t>(failures, counts.size() - 1);
  ErasureProfile best;
  double best_bytes = 0;
  // A repair reads k bytes for each byte lost, so little parity gets a short stripe.
  for (uint32_t data = failures <= 2 ? 4 : kDataFragmentsMax; data >= 1; --data) {
    const ErasureProfile profile{data, failures};  // 1+m stands for replicas
    const uint32_t per_domain = SpreadLimit(counts, profile.fragments());
    if (data > 1 && (!profile.valid() || profile.fragments() > SumOf(counts) ||
                     failures / per_domain < domain_losses)) {
      continue;
    }
    const double bytes = UsableBytes(domains, profile, per_domain);
    if (bytes > best_bytes * kNarrowerMustGain) {
      best = data == 1 ? ErasureProfile() : profile;
      best_bytes = bytes;
    }
  }
  return best;
}

ProtectionPolicy::ProtectionPolicy(const v1::Settings& settings, const FailureDomains& domains)
    : default_replicas_(settings.default_replicas()) {
  for (const v1::Protection& protection : settings.protections()) {
    rules_.try_emplace("", Rule{default_replicas_, {}, {}});
    rules_[protection.bucket()] = {
        protection.bucket().empty() ? default_replicas_ : protection.failures() + 1,
        protection.mode(), ErasureProfile::Of(protection)};
  }
  const std::vector<uint32_t> counts = DiskCounts(domains);
  disks_ = SumOf(counts);
  for (uint32_t i = 0; i < automatic_.size(); ++i) automatic_[i] = ChooseProfile(domains, i);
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

ErasureProfile ProtectionPolicy::ProfileOfBucket(absl::string_view bucket) const {
  return enabled() ? Resolve(RuleOf(bucket), RuleOf(bucket).replicas) : ErasureProfile();
}

}  // namespace ballast::master
