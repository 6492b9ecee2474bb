// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "common/types/erasure_profile.h"
#include "common/types/profile_choice.h"
#include "protos/shardctl_service.pb.h"
#include "services/master/metadata/replica_source.h"

namespace ballast::master {

using ::ballast::ChooseProfile;
using ::ballast::FailureDomains;

// How each object is to be stored: the protection settings, applied to the disks. An immutable value.
class ProtectionPolicy {
 public:
  ProtectionPolicy() = default;  // replicas for everything
  explicit ProtectionPolicy(uint32_t default_replicas) : default_replicas_(default_replicas) {}
  // No domain is empty, and no capacity is 0. `machines`: that have these disks; 0: one per domain.
  ProtectionPolicy(const v1::Settings& settings, const FailureDomains& domains,
                   size_t machines = 0);

  // False while no protection has ever been set, so that no stripe exists.
  bool enabled() const { return !rules_.empty(); }
  bool has_buckets() const { return rules_.size() > 1; }
  uint32_t default_replicas() const { return default_replicas_; }
  uint32_t disks() const { return disks_; }

  // The replicas of an object that requests no number, if its bucket has its own protection.
  std::optional<uint32_t> BucketReplicas(absl::string_view key) const;
  // For the chunks of at least kCodedChunkBytesMin. With it, the store as a whole survives no less than
  // with the object's replicas.
  ErasureProfile ProfileFor(absl::string_view key, const ReplicaRule& replicas) const;
  // For new objects of a bucket, or with an empty name of the store.
  ErasureProfile ProfileOfBucket(absl::string_view bucket) const;
  uint32_t FragmentsPerDomain(ErasureProfile profile) const {
    return per_domain_[profile.fragments()];
  }
  // For an operator: what the placement of a stripe requires.
  std::string DescribePlacement(ErasureProfile profile) const;

  friend bool operator==(const ProtectionPolicy&, const ProtectionPolicy&) = default;

 private:
  struct Rule {
    uint32_t replicas = 0;
    v1::ErasureMode mode = {};
    ErasureProfile fixed;

    friend bool operator==(const Rule&, const Rule&) = default;
  };

  const Rule& RuleOf(absl::string_view bucket) const;
  ErasureProfile Resolve(const Rule& rule, uint32_t replicas) const;

  std::map<std::string, Rule, std::less<>> rules_;  // by bucket; the store's has the empty name
  uint32_t default_replicas_ = 0;
  uint32_t disks_ = 0;
  std::array<ErasureProfile, kReplicasMax> automatic_{};  // by failures
  std::array<ErasureProfile, kReplicasMax> compact_{};    // by failures
  std::array<uint32_t, kFragmentsMax + 1> per_domain_{};  // by fragments
};

}  // namespace ballast::master
