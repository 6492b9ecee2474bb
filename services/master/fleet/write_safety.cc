// SPDX-License-Identifier: Apache-2.0
#include "services/master/fleet/write_safety.h"

#include <set>
#include <tuple>

#include "absl/algorithm/container.h"
#include "absl/container/inlined_vector.h"
#include "absl/strings/str_cat.h"
#include "common/types/cluster/server_place.h"
#include "common/types/error.h"
#include "common/types/objects/buckets.h"

namespace ballast::master {
namespace {

// After one write has failed on a server, others may be placed without it, and then have time to seal.
constexpr absl::Duration kSharedExcuseToPlace = absl::Seconds(2);
constexpr absl::Duration kSharedExcuseToSeal = absl::Seconds(4);
// For the write that failed. It grows when that write fails there again, so that a slow one ends too.
constexpr absl::Duration kOwnExcuseMin = absl::Seconds(10);
constexpr absl::Duration kOwnExcuseMax = absl::Minutes(10);
constexpr size_t kOwnExcusesMax = 16384;  // for each server
// Longer than a pause or a restart of a machine, and shorter than the retries of a client.
constexpr absl::Duration kSecondDomainWait = absl::Seconds(5);

}  // namespace

void WriteSafety::OnRegistryChanged() {
  const auto& servers = fleet_.directory().registry().servers();
  const auto number_by = [&](const auto& name_of) {
    std::map<absl::string_view, uint32_t> numbers;
    std::array<std::set<uint32_t>, kTiers> in_use;
    for (const v1::RegisteredServer& server : servers) {
      const uint32_t number = numbers.try_emplace(name_of(server), numbers.size()).first->second;
      domains_.resize(std::max<size_t>(domains_.size(), server.server_index() + 1));
      domains_[server.server_index()] = number;
      if (!MayTakeReplicas(server)) continue;
      in_use[0].insert(number);
      in_use[fleet_.directory().TierOf(server)].insert(number);
    }
    for (size_t tier = 0; tier < kTiers; ++tier) tier_domains_[tier] = in_use[tier].size();
    domain_count_ = tier_domains_[0];
    return domain_count_ > 1;
  };
  has_machines_ = number_by([](const auto& server) { return absl::string_view(server.zone()); }) ||
                  number_by([](const auto& server) { return HostOfAddress(server.address()); });
  if (!has_machines_) {
    number_by([](const auto& server) { return absl::string_view(server.server_id()); });
  }
}

void WriteSafety::OnFailures(DraftId draft, const std::vector<std::string>& ids, SteadyTime now) {
  if (ids.empty()) return;
  for (const PlacementCandidate& candidate : fleet_.Candidates(ids)) {
    // In a store of one machine, a silent disk says nothing about the others.
    if (!candidate.avoid && !(candidate.avoid_machine && has_machines_)) continue;
    Failure& failure = failures_[candidate.server];
    failure.latest = now;
    if (failure.drafts.size() >= kOwnExcusesMax) failure.drafts.erase(failure.drafts.begin());
    Period& excuse = failure.drafts.try_emplace(draft, Period{now, now}).first->second;
    excuse.until = now + std::min(kOwnExcuseMin + (now - excuse.since) * 2, kOwnExcuseMax);
  }
}

void WriteSafety::OnSealed(absl::Span<const ServerIndex> servers) {
  if (confined_.has_value() && SpreadOf(servers).domains > 1) confined_.reset();
}

void WriteSafety::Expire(absl::FunctionRef<bool(DraftId)> is_being_written, SteadyTime now) {
  for (auto& [server, failure] : failures_) {
    std::erase_if(failure.drafts, [&](const auto& own) { return !is_being_written(own.first); });
  }
  std::erase_if(failures_, [&](const auto& entry) {
    return entry.second.drafts.empty() && now - entry.second.latest >= kSharedExcuseToSeal;
  });
  if (confined_.has_value() && now >= confined_->until) confined_.reset();
}

bool WriteSafety::FailsWrites(ServerIndex server, SteadyTime now) const {
  const auto failure = failures_.find(server);
  return failure != failures_.end() &&
         (now - failure->second.latest < kSharedExcuseToSeal ||
          absl::c_any_of(failure->second.drafts,
                         [&](const auto& own) { return now < own.second.until; }));
}

bool WriteSafety::IsExcused(ServerIndex server, DraftId draft, absl::Duration shared_excuse,
                            SteadyTime now) const {
  const auto failure = failures_.find(server);
  if (failure == failures_.end()) return false;
  const auto own = failure->second.drafts.find(draft);
  return now - failure->second.latest < shared_excuse ||
         (own != failure->second.drafts.end() && now < own->second.until);
}

uint32_t WriteSafety::DomainNumber(ServerIndex server) const {
  return server.value() < domains_.size() ? domains_[server.value()] : 0;
}

WriteSafety::Spread WriteSafety::SpreadOf(absl::Span<const ServerIndex> servers) const {
  absl::InlinedVector<uint32_t, kReplicasMax> domains;  // no chunk needs more
  for (const ServerIndex server : servers) {
    const uint32_t domain = DomainNumber(server);
    if (domains.size() < kReplicasMax && !absl::c_linear_search(domains, domain)) {
      domains.push_back(domain);
    }
  }
  return {servers.size(), domains.size()};
}

bool WriteSafety::HasSpace(ServerIndex server, uint64_t bytes) const {
  return fleet_.FreeBytes(server) >= bytes && fleet_.AvailableBytes(server) >= bytes;
}

WriteSafety::Choice WriteSafety::ChoiceOf(const ChunkWrite& write, absl::Duration shared_excuse,
                                          SteadyTime now) const {
  absl::InlinedVector<ServerIndex, kFragmentsMax> possible;
  absl::InlinedVector<ServerIndex, kFragmentsMax> untried;
  absl::InlinedVector<ServerIndex, kFragmentsMax> usable;
  for (const v1::RegisteredServer& entry : fleet_.directory().registry().servers()) {
    const ServerIndex server(entry.server_index());
    const LivenessState state = fleet_.liveness.state(server);
    if (!MayTakeReplicas(entry) || state == LivenessState::kDead) continue;
    const ServerReport* const report = fleet_.FindReport(server);
    if (state != LivenessState::kAlive || report == nullptr ||
        report->health == v1::SERVER_HEALTH_LOADING) {
      possible.push_back(server);
    } else if (report->health == v1::SERVER_HEALTH_OK && HasSpace(server, write.bytes)) {
      possible.push_back(server);
      if (!IsExcused(server, write.draft, absl::ZeroDuration(), now)) untried.push_back(server);
      if (!IsExcused(server, write.draft, shared_excuse, now)) usable.push_back(server);
    }
  }
  return {SpreadOf(possible), SpreadOf(untried), SpreadOf(usable)};
}

// Of two domains one may fail without delaying writes, but each write must find that out itself. Of
// more, all but one fail only by several faults, which are most likely passing.
bool WriteSafety::MayBeConfined(const Choice& choice, SteadyTime now) const {
  const size_t domains = has_machines_ ? domain_count_ : choice.possible.domains;
  return choice.possible.domains < 2 || (domains == 2 && choice.untried.domains == 1) ||
         (confined_.has_value() && now - confined_->since >= kSecondDomainWait);
}

WriteSafety::Spread WriteSafety::Needed(const ChunkWrite& write, const Choice& choice,
                                        SteadyTime now) const {
  const size_t least = MayBeConfined(choice, now) ? 1 : 2;
  const size_t wanted = write.wanted_replicas;
  return {
      std::min(wanted, std::max<size_t>({choice.usable.replicas, write.required_replicas, least})),
      std::min(wanted, std::max(choice.usable.domains, least))};
}

bool WriteSafety::IsComplete(absl::Span<const ServerIndex> servers, uint32_t wanted_replicas,
                             StorageClass of) const {
  const size_t domains = tier_domains_[fleet_.directory().classes().tier(of)];
  return servers.size() >= wanted_replicas &&
         SpreadOf(servers).domains >= std::min<size_t>(wanted_replicas, domains);
}

bool WriteSafety::MaySeal(const ChunkWrite& write, absl::Span<const ServerIndex> servers,
                          SteadyTime now) const {
  if (IsComplete(servers, write.wanted_replicas, write.storage_class)) return true;
  const Spread needed = Needed(write, ChoiceOf(write, kSharedExcuseToSeal, now), now);
  // A server that has fallen silent since is not needed, so it cannot stand in for one that is.
  absl::InlinedVector<ServerIndex, kReplicasMax> alive;
  for (const ServerIndex server : servers) {
    if (fleet_.liveness.state(server) == LivenessState::kAlive) alive.push_back(server);
  }
  const Spread spread = SpreadOf(alive);
  return spread.replicas >= needed.replicas && spread.domains >= needed.domains;
}

bool WriteSafety::MaySealStripe(absl::Span<const ServerIndex> servers,
                                const ProtectionPolicy& policy, StorageClass of) const {
  if (servers.size() > std::min<size_t>(policy.disks(), kFragmentsMax))
    return true;  // no limit applies
  const uint32_t most = policy.FragmentsPerDomain({static_cast<uint32_t>(servers.size()), 0}, of);
  std::map<std::string, uint32_t> fragments;
  return absl::c_all_of(servers, [&](ServerIndex server) {
    const v1::RegisteredServer* const entry = fleet_.directory().Find(server);
    return entry != nullptr && ++fragments[DomainOf(*entry)] <= most;
  });
}

void WriteSafety::UseDomainsAsZones(std::vector<PlacementCandidate>& candidates) const {
  if (!has_machines_) return;
  for (PlacementCandidate& candidate : candidates) {
    candidate.zone = absl::StrCat(DomainNumber(candidate.server));
  }
}

absl::StatusOr<std::vector<PlacementCandidate>> WriteSafety::Candidates(
    const ChunkWrite& write, const std::vector<std::string>& avoid_ids, SteadyTime now, Rng& rng) {
  std::vector<PlacementCandidate> candidates = fleet_.Candidates(avoid_ids);
  UseDomainsAsZones(candidates);
  absl::InlinedVector<ServerIndex, kFragmentsMax> used;
  // The most promising first: not excused, failed longest ago, avoided only for its machine.
  std::vector<std::tuple<bool, absl::Duration, bool, uint64_t, PlacementCandidate*>> avoided;
  for (PlacementCandidate& candidate : candidates) {
    const ServerIndex server = candidate.server;
    if (!candidate.avoid && !candidate.avoid_machine) {
      if (candidate.free_bytes >= write.bytes) used.push_back(server);
    } else if (HasSpace(server, write.bytes)) {
      const auto failure = failures_.find(server);
      avoided.emplace_back(
          IsExcused(server, write.draft, kSharedExcuseToPlace, now),
          failure == failures_.end() ? -absl::InfiniteDuration() : failure->second.latest - now,
          candidate.avoid, rng.Next(), &candidate);
    }
  }
  if (IsComplete(used, write.wanted_replicas, write.storage_class)) return candidates;

  const Choice choice = ChoiceOf(write, kSharedExcuseToPlace, now);
  if (write.wanted_replicas > 1 && choice.usable.domains < 2 && choice.possible.domains > 1) {
    confined_ = {confined_.has_value() ? confined_->since : now, now + kOwnExcuseMax};
  }
  const Spread needed = Needed(write, choice, now);
  absl::c_sort(avoided);
  for (const auto measure : {&Spread::domains, &Spread::replicas}) {
    for (const auto& entry : avoided) {
      PlacementCandidate& candidate = *std::get<PlacementCandidate*>(entry);
      const size_t before = SpreadOf(used).*measure;
      if (before >= needed.*measure) break;
      if (!candidate.avoid && !candidate.avoid_machine) continue;
      used.push_back(candidate.server);
      if (SpreadOf(used).*measure > before) {
        candidate.avoid = candidate.avoid_machine = false;
      } else {
        used.pop_back();
      }
    }
  }
  // With fewer than the required servers, PlaceChunks has the better explanation.
  if (used.size() >= write.required_replicas && SpreadOf(used).domains < needed.domains) {
    return NotReadyError(absl::StrCat("waiting for a second ", has_machines_ ? "machine" : "disk",
                                      " to take writes"),
                         kHeartbeatsRetry);
  }
  return candidates;
}

ProtectionPolicy::Disks ProtectionPolicy::Disks::Of(const FailureDomains& domains,
                                                    size_t machines) {
  Disks disks;
  std::vector<uint32_t> counts;
  for (const auto& domain : domains) disks.count += counts.emplace_back(domain.size());
  for (uint32_t i = 0; i < disks.automatic.size(); ++i) {
    disks.automatic[i] = ChooseProfile(domains, i);
    disks.compact[i] = ChooseCompactProfile(domains, machines, i);
  }
  for (uint32_t i = 0; i < disks.per_domain.size(); ++i) {
    disks.per_domain[i] = SpreadLimit(counts, i);
  }
  return disks;
}

ProtectionPolicy::ProtectionPolicy(const v1::Settings& settings, const FailureDomains& domains,
                                   size_t machines, ClassMap classes,
                                   const std::map<Tier, FailureDomains>& of_tiers)
    : default_replicas_(settings.default_replicas()), classes_(std::move(classes)) {
  for (const v1::Protection& protection : settings.protections()) {
    rules_.try_emplace("", Rule{default_replicas_, {}, {}});
    rules_[protection.bucket()] = {
        protection.bucket().empty() ? default_replicas_ : protection.failures() + 1,
        protection.mode(), ErasureProfile::Of(protection)};
  }
  for (const v1::ClassRule& rule : settings.classes()) {
    if (!rule.has_protection()) continue;
    class_rules_[StorageClassNamed(rule.name())] = {rule.protection().failures() + 1,
                                                    rule.protection().mode(),
                                                    ErasureProfile::Of(rule.protection())};
  }
  machines = std::max(machines, domains.size());
  tiers_[0] = Disks::Of(domains, machines);
  for (const auto& [tier, its_domains] : of_tiers) {
    Disks& disks = tiers_[tier] = Disks::Of(its_domains, machines);
    // The store survives more lost disks than one tier with a disk in each of three machines.
    for (uint32_t failures = 0; failures < disks.compact.size(); ++failures) {
      if (disks.compact[failures].parity < std::min(failures, tiers_[0].compact[failures].parity)) {
        disks.compact[failures] = disks.automatic[failures];
      }
    }
  }
}

const ProtectionPolicy::Rule& ProtectionPolicy::RuleOf(absl::string_view bucket) const {
  const auto own = rules_.find(bucket);
  return (own == rules_.end() ? rules_.begin() : own)->second;
}

ErasureProfile ProtectionPolicy::Resolve(absl::string_view bucket, StorageClass of,
                                         uint32_t replicas) const {
  const auto of_class = class_rules_.find(of);
  const Rule& rule = of_class == class_rules_.end() ? RuleOf(bucket) : of_class->second;
  const Disks& disks = DisksOf(of, replicas);
  const uint32_t failures = std::clamp(replicas, 1u, kReplicasMax) - 1;
  if (rule.mode == v1::ERASURE_MODE_FIXED && rule.fixed.valid() && rule.fixed.parity >= failures &&
      rule.fixed.fragments() <= disks.count) {
    return rule.fixed;
  }
  if (rule.mode == v1::ERASURE_MODE_COMPACT) return disks.compact[failures];
  const bool codes = rule.mode == v1::ERASURE_MODE_AUTO || rule.mode == v1::ERASURE_MODE_FIXED;
  return codes ? disks.automatic[failures] : ErasureProfile();
}

StorageClass ProtectionPolicy::ClassFor(const Shard& shard, absl::string_view key,
                                        StorageClass named) const {
  if (!classes_.defines(named)) return StorageClass::kStandard;
  if (!classes_.expendable(named)) return named;
  const mlog::BucketRules* const rules = shard.FindRules(BucketOfKey(key));
  const bool keeps = rules != nullptr && (rules->versioning() != mlog::VERSIONING_UNSPECIFIED ||
                                          !rules->replication().targets().empty());
  return keeps || OwnReplicas(key, named) > 1u ? StorageClass::kStandard : named;
}

std::optional<uint32_t> ProtectionPolicy::OwnReplicas(absl::string_view key,
                                                      StorageClass of) const {
  const auto own = rules_.find(BucketOfKey(key));
  if (own == rules_.end() || own->first.empty()) return classes_.replicas(of);
  return std::max(own->second.replicas, classes_.replicas(of).value_or(0));
}

ReplicaRule ProtectionPolicy::RuleFor(const Shard& shard, const ObjectRecord& object,
                                      uint64_t registry_version) const {
  const StorageClass storage_class = ClassFor(shard, object);
  const std::optional<uint32_t> own = OwnReplicas(object.key(), storage_class);
  ReplicaRule rule = shard.DefaultOf(own.value_or(default_replicas_), registry_version)
                         .Rebind(object.rule(), own.has_value() ? mlog::REPLICA_SOURCE_BUCKET
                                                                : mlog::REPLICA_SOURCE_DEFAULT);
  rule.storage_class = storage_class;
  return rule;
}

ErasureProfile ProtectionPolicy::ProfileFor(absl::string_view key,
                                            const ReplicaRule& replicas) const {
  if (!enabled() || replicas.source == v1::master_log::REPLICA_SOURCE_EXPLICIT) return {};
  return Resolve(BucketOfKey(key), replicas.storage_class, replicas.wanted);
}

std::string ProtectionPolicy::DescribePlacement(ErasureProfile profile, StorageClass of) const {
  std::string text =
      absl::StrCat("it takes ", profile.fragments(), " working disks with free space");
  if (classes_.tier(of) != 0) absl::StrAppend(&text, " for the class ", StorageClassName(of));
  if (const uint32_t limit = FragmentsPerDomain(profile, of); limit < profile.fragments()) {
    absl::StrAppend(&text, ", at most ", limit, " of them in one machine or zone");
  }
  return text;
}

ErasureProfile ProtectionPolicy::ProfileOfBucket(absl::string_view bucket, StorageClass of) const {
  if (!enabled()) return {};
  return Resolve(bucket, of,
                 OwnReplicas(absl::StrCat(bucket, "/"), of).value_or(default_replicas_));
}

}  // namespace ballast::master
