// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "common/types/chunks/erasure_profile.h"
#include "common/types/chunks/profile_choice.h"
#include "protos/shardctl_service.pb.h"
#include "services/master/fleet/fleet.h"
#include "services/master/metadata/objects/draft_table.h"
#include "services/master/metadata/objects/object_record.h"
#include "services/master/metadata/shard/shard.h"

namespace ballast::master {

// How each object is to be stored: the protection settings, applied to the disks. An immutable value.
class ProtectionPolicy {
 public:
  ProtectionPolicy() = default;  // replicas for everything
  explicit ProtectionPolicy(uint32_t default_replicas) : default_replicas_(default_replicas) {}
  // No domain is empty, and no capacity is 0. `machines`: that have these disks; 0: one per domain.
  // `of_tiers`: the disks of each tier but 0.
  ProtectionPolicy(const v1::Settings& settings, const FailureDomains& domains, size_t machines = 0,
                   ClassMap classes = {}, const std::map<Tier, FailureDomains>& of_tiers = {});

  // False while no protection has ever been set, so that no stripe exists.
  bool enabled() const { return !rules_.empty(); }
  bool has_buckets() const { return rules_.size() > 1; }
  uint32_t default_replicas() const { return default_replicas_; }
  uint32_t disks() const { return tiers_[0].count; }
  const ClassMap& classes() const { return classes_; }

  // The class in which an object is to be stored. It is STANDARD if the named one is undefined, or is expendable and
  // the bucket keeps versions or is replicated.
  StorageClass ClassFor(const Shard& shard, absl::string_view key, StorageClass named) const;
  StorageClass ClassFor(const Shard& shard, const ObjectRecord& object) const {
    return classes_.has_other_classes() ? ClassFor(shard, object.key(), object.NamedClass())
                                        : StorageClass::kStandard;
  }
  // The replicas of an object that requests no number, if its bucket or class has its own protection: the greater.
  std::optional<uint32_t> OwnReplicas(absl::string_view key, StorageClass of = {}) const;
  // What an object's rule is to become, under the settings of this registry version.
  ReplicaRule RuleFor(const Shard& shard, const ObjectRecord& object,
                      uint64_t registry_version) const;
  // For the chunks of at least kCodedChunkBytesMin. With it, the store as a whole survives no less than
  // with the object's replicas.
  ErasureProfile ProfileFor(absl::string_view key, const ReplicaRule& replicas) const;
  // For new objects of a bucket, or with an empty name of the store.
  ErasureProfile ProfileOfBucket(absl::string_view bucket, StorageClass of = {}) const;
  uint32_t FragmentsPerDomain(ErasureProfile profile, StorageClass of = {}) const {
    return DisksOf(of, profile.fragments()).per_domain[profile.fragments()];
  }
  // For an operator: what the placement of a stripe requires.
  std::string DescribePlacement(ErasureProfile profile, StorageClass of = {}) const;

  friend bool operator==(const ProtectionPolicy&, const ProtectionPolicy&) = default;

 private:
  struct Rule {
    uint32_t replicas = 0;
    v1::ErasureMode mode = {};
    ErasureProfile fixed;

    friend bool operator==(const Rule&, const Rule&) = default;
  };

  // What some disks allow.
  struct Disks {
    static Disks Of(const FailureDomains& domains, size_t machines);

    uint32_t count = 0;
    std::array<ErasureProfile, kReplicasMax> automatic{};  // by failures
    std::array<ErasureProfile, kReplicasMax> compact{};    // by failures
    std::array<uint32_t, kFragmentsMax + 1> per_domain{};  // by fragments

    friend bool operator==(const Disks&, const Disks&) = default;
  };

  const Rule& RuleOf(absl::string_view bucket) const;
  // Those of the class's home, or all if they are fewer than `needed`.
  const Disks& DisksOf(StorageClass of, uint32_t needed) const {
    const Disks& home = tiers_[classes_.tier(of)];
    return home.count >= needed ? home : tiers_[0];
  }
  ErasureProfile Resolve(absl::string_view bucket, StorageClass of, uint32_t replicas) const;

  std::map<std::string, Rule, std::less<>> rules_;  // by bucket; the store's has the empty name
  uint32_t default_replicas_ = 0;
  ClassMap classes_;
  std::map<StorageClass, Rule> class_rules_;  // of those with their own protection
  std::array<Disks, kTiers> tiers_ = {};
};

// A replicated chunk that a client writes.
struct ChunkWrite {
  DraftId draft;  // 0: the write is only beginning
  uint32_t wanted_replicas = 0;
  uint32_t required_replicas = 0;
  uint64_t bytes = 0;
  StorageClass storage_class = StorageClass::kStandard;
};

// Decides whether a new chunk is safe enough, for placement, for sealing and for `ballast status`
// (docs/design/requests.md#how-safe-a-write-must-be).
//
// A chunk needs as many of its wanted replicas, in as many failure domains, as the servers that take
// writes allow. What a client remembers never lowers that. A server on which a write has just failed
// is *excused* for some seconds, and FailsWrites says so for as long as a chunk may be sealed without it.
// An excuse alone does not confine a chunk to one domain; see MayBeConfined.
//
// The failure domains are the zones if there are several, else the hosts if there are several, else the servers.
//
// Concurrency: none. Ownership: the fleet outlives it.
class WriteSafety {
 public:
  explicit WriteSafety(const Fleet& fleet) : fleet_(fleet) {}

  void OnRegistryChanged();
  // A write of `draft` has just failed on these servers, named as in avoid_server_ids.
  void OnFailures(DraftId draft, const std::vector<std::string>& ids, SteadyTime now);
  // The server's heartbeats say from now on whether it takes writes.
  void OnSessionEnded(ServerIndex server) { failures_.erase(server); }
  void OnSealed(absl::Span<const ServerIndex> servers);
  // Forgets the excuses that have ended.
  void Expire(absl::FunctionRef<bool(DraftId)> is_being_written, SteadyTime now);

  // Fleet::Candidates for PlaceChunks, of which only those are still avoided that the chunk can do without.
  //   UNAVAILABLE / NOT_READY   it needs a server that is expected to report soon
  absl::StatusOr<std::vector<PlacementCandidate>> Candidates(
      const ChunkWrite& write, const std::vector<std::string>& avoid_ids, SteadyTime now, Rng& rng);
  // Makes PlaceChunks spread replicas over the failure domains.
  void UseDomainsAsZones(std::vector<PlacementCandidate>& candidates) const;
  bool MaySeal(const ChunkWrite& write, absl::Span<const ServerIndex> servers,
               SteadyTime now) const;
  // With a fragment on each server, no domain has more than `policy` allows.
  bool MaySealStripe(absl::Span<const ServerIndex> servers, const ProtectionPolicy& policy,
                     StorageClass of = {}) const;
  // Whether a chunk on these servers has all the protection that a healthy cluster would give it in its class.
  bool IsComplete(absl::Span<const ServerIndex> servers, uint32_t wanted_replicas,
                  StorageClass of) const;
  bool FailsWrites(ServerIndex server, SteadyTime now) const;

 private:
  struct Spread {
    size_t replicas = 0;
    size_t domains = 0;
  };
  struct Period {
    SteadyTime since;
    SteadyTime until;
  };
  struct Failure {
    SteadyTime latest;
    std::map<DraftId, Period> drafts;  // that failed there themselves
  };
  // The servers that a chunk could use. usable ⊆ untried ⊆ possible.
  struct Choice {
    Spread possible;  // they take writes by their heartbeats, or are expected to report soon
    Spread untried;   // they take writes, and this write has not failed on them
    Spread usable;    // they take writes, and are not excused
  };

  // The failure of another write excuses a server for `shared_excuse`.
  Choice ChoiceOf(const ChunkWrite& write, absl::Duration shared_excuse, SteadyTime now) const;
  Spread Needed(const ChunkWrite& write, const Choice& choice, SteadyTime now) const;
  bool MayBeConfined(const Choice& choice, SteadyTime now) const;
  Spread SpreadOf(absl::Span<const ServerIndex> servers) const;
  uint32_t DomainNumber(ServerIndex server) const;
  bool HasSpace(ServerIndex server, uint64_t bytes) const;
  bool IsExcused(ServerIndex server, DraftId draft, absl::Duration shared_excuse,
                 SteadyTime now) const;

  const Fleet& fleet_;
  std::vector<uint32_t> domains_;                 // by server index
  size_t domain_count_ = 0;                       // of the servers that may take replicas
  std::array<size_t, kTiers> tier_domains_ = {};  // likewise; tier 0 has all
  bool has_machines_ = false;                     // the domains are zones or hosts
  std::map<ServerIndex, Failure> failures_;
  std::optional<Period> confined_;  // writes have found no second domain, and none has reached one
};

// The replicas for the next chunk of `draft`: those that it began with, or more if the protection
// that it follows has been raised since.
inline ReplicaRule ReplicasOfNextChunk(const DraftTable& drafts, const Draft& draft,
                                       const ProtectionPolicy& policy) {
  const Draft& whole = draft.is_part() ? *drafts.Find(draft.upload) : draft;
  ReplicaRule rule = whole.rule();
  if (rule.source == v1::master_log::REPLICA_SOURCE_DEFAULT ||
      rule.source == v1::master_log::REPLICA_SOURCE_BUCKET) {
    rule.wanted = std::max(
        rule.wanted,
        policy.OwnReplicas(whole.key, whole.storage_class).value_or(policy.default_replicas()));
  }
  return rule;
}

// Whether the chunk belongs to a write whose protection has been raised. Its record then wants
// fewer replicas than it will after the commit.
inline bool AwaitsMoreReplicas(const DraftTable& drafts, uint64_t sequence,
                               const ProtectionPolicy& policy) {
  if (!drafts.Owns(sequence)) return false;
  bool awaits = false;
  drafts.ForEach([&](const Draft& draft) {
    awaits |= draft.Owns(sequence) &&
              ReplicasOfNextChunk(drafts, draft, policy).wanted > draft.wanted_replicas;
  });
  return awaits;
}

}  // namespace ballast::master
