// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/erasure/conversion_loop.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/types/cluster/server_place.h"
#include "common/types/error.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/key.h"
#include "services/master/fleet/placement.h"
#include "services/master/leader/erasure/stripe_scrub.h"
#include "services/master/leader/leader.h"
#include "services/master/metadata/results.h"

namespace ballast::master {
namespace {

constexpr size_t kConversionVisitsMax = 512;
constexpr absl::Duration kScanPause = absl::Milliseconds(5);
constexpr size_t kQueuedEnough = 64;
constexpr size_t kRecodesMax = 4096;
constexpr int kRetryIntervals = 2;
constexpr absl::Duration kIdleAfter = absl::Seconds(2);
// A conversion that needs more space leaves this part of each disk free, unless it restores redundancy.
constexpr uint64_t kKeptFreeOneIn = 10;

// Requires: its fragments are stored.
v1::Stripe NewStripe(const Conversion& conversion, const Fleet& fleet) {
  const ConversionTask& task = conversion.task();
  v1::Stripe stripe;
  task.profile.CopyTo(stripe);
  stripe.set_length_bytes(task.facts.length_bytes);
  stripe.set_crc32c(task.facts.crc32c.value);
  const std::vector<uint32_t> checksums = conversion.Checksums();
  for (uint32_t i = 0; i < task.profile.fragments(); ++i) {
    v1::Stripe::Fragment& fragment = *stripe.add_fragments();
    fragment.set_handle(conversion.HandleOf(i).value());
    fragment.set_crc32c(checksums[i]);
    *fragment.add_replicas() = fleet.LocationOf(*fleet.directory().Find(task.servers[i]));
  }
  return stripe;
}

}  // namespace

ConversionLoop::ConversionLoop(Leader& leader)
    : leader_(leader), step_(leader.executor(), [this] { Step(); }) {}

// --- events --------------------------------------------------------------------------------------

void ConversionLoop::UpdatePolicy() {
  if (!tracker_.Update(leader_.fleet, leader_.Now())) return;
  ++policy_changes_;
  queue_.clear();
  to_retry_.clear();
  retry_at_ = leader_.Now();
  last_error_.clear();
  planner_ = {};
  failing_ = {};
  for (const ShardId shard : leader_.catalog().owned_shards()) {
    planner_.Scan(shard);
    leader_.bundles.Rescan(shard);
  }
}

void ConversionLoop::Tick() {
  UpdatePolicy();
  if (!policy().enabled()) return;
  blocked_ = false;
  if (!to_retry_.empty() && leader_.Now() >= retry_at_ && planner_.shards_left() == 0 &&
      queue_.empty()) {
    for (const ShardId shard : std::exchange(to_retry_, {})) planner_.Scan(shard);
    retry_at_ = leader_.Now() + leader_.fleet.liveness.limits().interval * kRetryIntervals;
  }
  const bool has_work = !planner_.idle() || !queue_.empty() || !attempts_.empty() ||
                        !to_retry_.empty() || !to_recode_.empty();
  failing_.Prune([&](ChunkHandle chunk) { return has_work && FindRecord(chunk).has_value(); });
  BeginRecodes();
  Step();
  ReleaseAbandoned();
}

void ConversionLoop::OnObjectChanged(ShardId shard, absl::string_view key, Generation generation) {
  if (policy().enabled()) planner_.NoteObject(shard, key, generation);
}

void ConversionLoop::OnShardReplaced(ShardId shard) {
  if (policy().enabled()) planner_.Scan(shard);
}

void ConversionLoop::OnBucketRulesChanged() {
  if (!policy().classes().has_expendable()) return;
  for (const ShardId shard : leader_.catalog().owned_shards()) planner_.Scan(shard);
}

void ConversionLoop::Reexamine(const std::optional<NotedObject>& object) {
  if (object.has_value()) planner_.NoteObject(object->shard, object->key, object->generation);
}

void ConversionLoop::OnCommandResult(ServerIndex server, uint64_t command_id,
                                     const absl::Status& status) {
  for (auto& [chunk, attempt] : attempts_) {
    if (attempt.conversion.has_value() &&
        attempt.conversion->OnResult(server, command_id, status)) {
      return step_.Soon();
    }
  }
}

void ConversionLoop::OnSessionEnded(ServerIndex server) {
  for (auto& [chunk, attempt] : attempts_) {
    if (attempt.conversion.has_value()) attempt.conversion->OnSessionEnded(server);
  }
}

void ConversionLoop::Recode(ChunkHandle chunk) {
  const std::optional<ChunkRecord> record = FindRecord(chunk);
  const auto stripe = record.has_value() ? record->stripe() : std::nullopt;
  if (!stripe.has_value() || !stripe->profile.coded() || to_recode_.size() >= kRecodesMax) return;
  if (to_recode_.try_emplace(chunk, stripe->first).second) {
    LogError("master.wrong_parity", {{"chunk", chunk.ToString()}});
  }
}

void ConversionLoop::OnReport() {
  if (!attempts_.empty()) step_.Soon();
}

void ConversionLoop::OnClientTransfer() { idle_from_ = leader_.Now() + kIdleAfter; }

// --- choosing ------------------------------------------------------------------------------------

void ConversionLoop::Step() {
  for (auto it = attempts_.begin(); it != attempts_.end();) {
    auto& [chunk, attempt] = *it++;
    if (attempt.conversion.has_value() && !attempt.logging) Advance(chunk, attempt);
  }
  leader_.commands.Flush();
  Find();
  BeginSome();
}

void ConversionLoop::Find() {
  const ServerDirectory& directory = leader_.fleet.directory();
  if (planner_.idle() || queue_.size() >= kQueuedEnough || proposed_ > 0 || directory.recalled()) {
    return;
  }
  ConversionPlanner::Findings found = planner_.Step(
      {leader_.machine(), policy(), directory.registry().version()}, kConversionVisitsMax);
  queue_.insert(queue_.end(), found.chunks.begin(), found.chunks.end());
  for (mlog::Command& command : found.commands) {
    const ShardId shard(command.shard());
    ++proposed_;
    leader_.proposer().Propose(
        std::move(command), life_.Guard([this, shard](const absl::StatusOr<mlog::Result>& result) {
          if (!result.ok()) to_retry_.insert(shard);
          if (--proposed_ == 0) step_.After(kScanPause);
        }));
  }
  if (!planner_.idle()) step_.After(kScanPause);
}

std::string ConversionLoop::WhyNotBegin(bool yields_to_repair) const {
  if (std::string why = leader_.repair.WhyNotRebalance(); !why.empty()) return why;
  if (tracker_.provisional()) return "a disk has not reported yet: start it or remove it";
  const bool repairs = leader_.copies.scheduler.loads(CopyBudget::kRepair).under_way() > 0;
  return yields_to_repair && repairs ? "repair comes first" : "";
}

// A hard disk reaches its rate only if many fragments share each sync.
size_t ConversionLoop::AttemptsMax(bool unpaced) const {
  return unpaced ? std::min<size_t>(size_t{policy().disks()} * 6, 256)
                 : std::clamp<size_t>(policy().disks() / 2, 3, 64);
}

bool ConversionLoop::IsUnpaced(const MisstoredChunk& chunk) const {
  const std::optional<ChunkRecord> record = FindRecord(chunk.handle);
  return record.has_value() && record->storage_class() != chunk.storage_class &&
         leader_.Now() >= idle_from_;
}

std::optional<ChunkRecord> ConversionLoop::FindRecord(ChunkHandle chunk) const {
  const ChunkTable* const table = leader_.catalog().chunks(chunk.shard());
  return table == nullptr ? std::nullopt : table->GetChunk(chunk.sequence());
}

// This is repair, so it does not wait for other repairs, which may be failing because of the same parity.
void ConversionLoop::BeginRecodes() {
  if (leader_.Now() < recode_at_) return;
  for (auto it = to_recode_.begin(); it != to_recode_.end() && attempts_.size() < AttemptsMax();) {
    const auto [chunk, first_fragment] = *it;
    const std::optional<ChunkRecord> record = FindRecord(chunk);
    if (!record.has_value() || record->stripe().value_or(StripeLayout()).first != first_fragment) {
      it = to_recode_.erase(it);
      continue;
    }
    ++it;
    if (attempts_.contains(chunk) || failing_.IsPaused(chunk, leader_.Now())) continue;
    recode_at_ = leader_.Now() + leader_.fleet.liveness.limits().interval;
    auto task =
        Plan({chunk, record->stripe()->profile, record->wanted_replicas(), record->storage_class()},
             *record);
    if (!task.ok()) continue;
    task->urgent = true;
    Begin(*std::move(task));
  }
}

void ConversionLoop::BeginSome() {
  if (queue_.empty() || !WhyNotBegin().empty()) return;
  while (!queue_.empty() && !blocked_ &&
         attempts_.size() < AttemptsMax(IsUnpaced(queue_.front()))) {
    const MisstoredChunk chunk = queue_.front();
    queue_.pop_front();
    const std::optional<ChunkRecord> record = FindRecord(chunk.handle);
    if (!record.has_value() || record->wanted_replicas() != chunk.wanted_replicas ||
        chunk.IsMetBy(*record)) {
      Reexamine(chunk.awaited_by);
      continue;
    }
    if (const auto running = attempts_.find(chunk.handle); running != attempts_.end()) {
      if (running->second.profile != chunk.profile) to_retry_.insert(chunk.handle.shard());
      if (chunk.awaited_by.has_value()) running->second.awaited_by = chunk.awaited_by;
      continue;
    }
    if (failing_.IsPaused(chunk.handle, leader_.Now())) {
      to_retry_.insert(chunk.handle.shard());
      continue;
    }
    absl::StatusOr<ConversionTask> task = Plan(chunk, *record);
    if (task.ok()) {
      Begin(*std::move(task), chunk.awaited_by);
      continue;
    }
    last_error_ = std::string(task.status().message());
    to_retry_.insert(chunk.handle.shard());
    if (ReasonOf(task.status()) != v1::REASON_NO_SPACE) continue;
    // Others of this profile would fare no better, and must not keep the rest waiting.
    blocked_ = true;
    std::erase_if(queue_, [&](const MisstoredChunk& other) {
      const bool alike =
          other.profile == chunk.profile && other.storage_class == chunk.storage_class;
      if (alike) to_retry_.insert(other.handle.shard());
      return alike;
    });
  }
}

// A chunk that enters a class waits for space there. Others may spill.
std::vector<PlacementCandidate> ConversionLoop::CandidatesFor(const ConversionTask& task,
                                                              uint32_t count) {
  const uint64_t bytes = task.geometry().piece_bytes();
  if (task.new_class.has_value() && !task.urgent) {
    return leader_.fleet.HomeCandidates(*task.new_class, bytes, {});
  }
  const ReplicaRule rule{{},
                         task.urgent ? count : task.facts.wanted_replicas,
                         task.new_class.value_or(task.facts.storage_class)};
  return leader_.fleet.StripeCandidates(rule, count, bytes, {});
}

absl::StatusOr<ConversionTask> ConversionLoop::Plan(const MisstoredChunk& chunk,
                                                    const ChunkRecord& record) {
  Fleet& fleet = leader_.fleet;
  if (!fleet.IsSettled(chunk.handle.shard()) ||
      fleet.replicas.HasChunksAbove(chunk.handle.shard())) {
    return absl::UnavailableError("not all servers have reported yet, or the metadata may be old");
  }
  const StripeLayout old = record.stripe().value_or(StripeLayout());
  const uint32_t readable = CountReadableFragments(leader_.DescribeStripe(chunk.handle));
  if (readable < old.profile.data) return absl::UnavailableError("a chunk cannot be read now");
  ConversionTask task{chunk.handle, record.facts(),
                      old.first,    chunk.profile,
                      {},           readable < old.profile.fragments()};
  if (chunk.storage_class != record.storage_class()) task.new_class = chunk.storage_class;
  task.unpaced = IsUnpaced(chunk);

  const uint32_t replicas = std::clamp(policy().disks(), 1u, chunk.wanted_replicas);
  const uint32_t count = task.profile.coded() ? task.profile.fragments() : replicas;
  std::vector<PlacementCandidate> candidates = CandidatesFor(task, count);
  if (!task.urgent && (task.new_class.has_value() || DiskBytesPerByte(task.profile, replicas) >
                                                         DiskBytesPerByte(old.profile, replicas))) {
    for (PlacementCandidate& disk : candidates) {
      disk.free_bytes -= std::min(disk.free_bytes, disk.capacity_bytes / kKeptFreeOneIn);
    }
  }
  const uint64_t bytes = task.geometry().piece_bytes();
  leader_.safety.UseDomainsAsZones(candidates);
  const Chains placed =
      task.profile.coded()
          ? PlaceStripesIn(
                fleet.copysets(), candidates,
                {1, count, policy().FragmentsPerDomain(task.profile, chunk.storage_class), bytes},
                leader_.rng())
          : PlaceChunksIn(fleet.copysets(), candidates, fleet.Census(),
                          {1, count, count, task.facts.length_bytes}, leader_.rng())
                .value_or(Chains());
  if (placed.empty()) {
    return MakeError(v1::REASON_NO_SPACE,
                     task.profile.coded()
                         ? policy().DescribePlacement(task.profile, chunk.storage_class)
                         : absl::StrCat("it takes ", count, " working disks with free space"));
  }
  task.servers = placed.front();
  if (!task.profile.coded() &&
      !leader_.safety.MaySeal({DraftId(), count, count, bytes, chunk.storage_class}, task.servers,
                              leader_.Now())) {
    return absl::UnavailableError("the copies would be on too few machines");
  }
  for (const ServerIndex server : task.servers) fleet.Promise(server, bytes, leader_.Now());
  return task;
}

// --- one attempt ---------------------------------------------------------------------------------

void ConversionLoop::Begin(ConversionTask task, std::optional<NotedObject> awaited_by) {
  mlog::Command command = CommandFor(task.chunk.shard());
  command.mutable_reserve_handles()->set_count(task.handle_count());
  attempts_[task.chunk] = {std::nullopt, /*logging=*/false, policy_changes_, task.profile,
                           std::move(awaited_by)};
  leader_.proposer().Propose(
      std::move(command),
      life_.Guard([this, task = std::move(task)](const absl::StatusOr<mlog::Result>& result) {
        const absl::Status status = StatusOfProposal(result);
        if (!status.ok()) return End(task.chunk, status);
        leader_.spares.OnConversionBegun(task.chunk.shard());
        attempts_.at(task.chunk)
            .conversion.emplace(task, result->allocated().first_sequence(), leader_.Now());
        step_.Soon();
      }));
}

void ConversionLoop::Advance(ChunkHandle chunk, Attempt& attempt) {
  if (!FindRecord(chunk).has_value() || attempt.policy_changes != policy_changes_) {
    to_retry_.insert(chunk.shard());
    attempts_.erase(chunk);
    return;
  }
  Conversion& conversion = *attempt.conversion;
  const auto takes_replicas = [&](ServerIndex index) {
    const ServerView* const server = leader_.fleet.Servers().Find(index);
    return server != nullptr && server->accepts;
  };
  const auto reported = [&](ServerIndex server, ChunkHandle handle) {
    return leader_.fleet.replicas.HeldFacts(server, handle);
  };
  const auto send = [&](const Conversion::Order& order) { return Send(conversion, order); };
  const absl::StatusOr<bool> ready =
      conversion.Step({takes_replicas, reported, send, leader_.Now()});
  if (!ready.ok()) return End(chunk, ready.status());
  if (!*ready) return;
  attempt.logging = true;
  leader_.proposer().Propose(conversion.Command(),
                             life_.Guard([this, chunk](const absl::StatusOr<mlog::Result>& result) {
                               End(chunk, StatusOfProposal(result));
                             }));
}

uint64_t ConversionLoop::Send(const Conversion& conversion, const Conversion::Order& order) {
  using Kind = Conversion::Order::Kind;
  if (order.kind == Kind::kVerify) return leader_.commands.Verify(order.server, order.handle);
  const ConversionTask& task = conversion.task();
  if (order.kind == Kind::kLabel) {
    return leader_.commands.Label(order.server, order.handle,
                                  LabelOf(task.chunk, NewStripe(conversion, leader_.fleet)));
  }
  const v1::TrafficClass traffic =
      task.urgent || task.unpaced ? v1::TRAFFIC_CLASS_REPAIR : v1::TRAFFIC_CLASS_REBALANCE;
  v1::Command::Replicate replicate;
  if (order.kind == Kind::kDecode) {
    replicate = ParityCheck(NewStripe(conversion, leader_.fleet), traffic);
  } else {
    replicate.set_length_bytes(static_cast<uint32_t>(task.geometry().FragmentBytes(order.index)));
    replicate.set_crc32c(task.facts.crc32c.value);
    replicate.set_traffic(traffic);
    v1::Command::Derivation& derivation = *replicate.mutable_derivation();
    *derivation.mutable_source() = leader_.DescribeStripe(task.chunk);
    task.profile.CopyTo(derivation);
    derivation.set_index(order.index);
    derivation.set_is_new(task.profile.coded());
  }
  replicate.set_deferrable(task.unpaced && !task.urgent);
  replicate.set_total_share_ppm(
      static_cast<uint32_t>(1'000'000 / (AttemptsMax(task.unpaced) * task.servers.size())));
  return leader_.commands.Replicate(order.server, order.handle, std::move(replicate));
}

void ConversionLoop::End(ChunkHandle chunk, const absl::Status& status) {
  const auto ended = attempts_.extract(chunk);
  if (status.ok()) {
    const ConversionTask& task = ended.mapped().conversion->task();
    totals_.set_chunks_converted(totals_.chunks_converted() + 1);
    totals_.set_bytes_converted(totals_.bytes_converted() + task.facts.length_bytes);
    last_error_.clear();
    failing_.OnSuccess(chunk);
    Reexamine(ended.mapped().awaited_by);
    if (ended.mapped().policy_changes != policy_changes_) to_retry_.insert(chunk.shard());
    LogInfo("master.chunk_converted",
            {{"chunk", chunk.ToString()}, {"profile", task.profile.ToString()}});
    step_.Soon();
    return;
  }
  failing_.OnFailure(chunk, status, leader_.fleet.liveness.limits().interval, leader_.Now());
  totals_.set_conversions_failed(totals_.conversions_failed() + 1);
  last_error_ = absl::StrCat("a conversion failed and will be repeated; the chunk is unchanged (",
                             status.message(), ")");
  to_retry_.insert(chunk.shard());
  blocked_ = true;
  LogWarning("master.conversion_failed", {{"chunk", chunk.ToString()}, {"error", last_error_}});
}

void ConversionLoop::ReleaseAbandoned() {
  if (proposed_ > 0) return;
  std::set<ChunkHandle> used;
  std::set<ShardId> reserving;
  for (const auto& [chunk, attempt] : attempts_) {
    if (attempt.conversion.has_value()) {
      used.insert(attempt.conversion->HandleOf(0));
    } else {
      reserving.insert(chunk.shard());
    }
  }
  for (const ShardId shard : leader_.catalog().owned_shards()) {
    for (const auto& [first, end] : leader_.machine().FindShard(shard)->reserved()) {
      const ChunkHandle handle(shard, first);
      if (reserving.contains(shard) || used.contains(handle) ||
          leader_.bundles.UsesReservation(handle)) {
        continue;
      }
      mlog::Command command = CommandFor(shard);
      command.mutable_release_handles()->set_first_sequence(first);
      ++proposed_;
      leader_.proposer().Propose(
          std::move(command),
          life_.Guard([this](const absl::StatusOr<mlog::Result>&) { --proposed_; }));
    }
  }
}

// --- for people ----------------------------------------------------------------------------------

void ConversionLoop::DescribeClasses(v1::ProtectionState& state) const {
  std::array<uint64_t, kStorageClasses> stored = {};
  for (const ShardId id : leader_.catalog().owned_shards()) {
    const Shard& shard = *leader_.machine().FindShard(id);
    for (const ObjectTable* const table : {&shard.objects(), &shard.versions().records()}) {
      stored[0] +=
          table->counts().bucketed.bytes - table->UsageOf(BucketOfKey(kReservedPrefix)).bytes;
      for (const auto& [part, bytes] : table->counts().class_bytes) {
        stored[0] -= bytes;
        stored[ClassNumber(part.second)] += bytes;
      }
    }
  }
  const auto& displaced = leader_.repair.queue().counts().displaced_bytes;
  for (uint32_t number = 0; number < kStorageClasses; ++number) {
    const StorageClass of = StorageClassNumbered(number);
    if (!policy().classes().defines(of)) continue;
    v1::ProtectionState::Class& one = *state.add_classes();
    one.set_name(std::string(StorageClassName(of)));
    policy().ProfileOfBucket("", of).CopyTo(one);
    one.set_stored_bytes(stored[number]);
    one.set_misplaced_bytes(displaced[number]);
    one.set_lost_objects(leader_.expendable.deleted(of));
  }
}

v1::ProtectionState ConversionLoop::State() const {
  v1::ProtectionState state = totals_;
  DescribeClasses(state);
  state.set_registry_version(leader_.fleet.directory().registry().version());
  for (const v1::Protection& protection : leader_.fleet.directory().settings().protections()) {
    v1::ProtectionState::Profile& profile = *state.add_profiles();
    profile.set_bucket(protection.bucket());
    policy().ProfileOfBucket(protection.bucket()).CopyTo(profile);
  }
  std::map<ErasureProfile, ChunkTable::LayoutCount> sums;
  for (const ShardId shard : leader_.catalog().owned_shards()) {
    // LayoutUsage also counts the smaller chunks that are in bundles.
    const ChunkTable& table = *leader_.catalog().chunks(shard);
    for (const auto* const counts : {&table.layouts(), &table.bundled()}) {
      for (const auto& [profile, count] : *counts) {
        sums[profile].chunks += count.chunks;
        sums[profile].bytes += count.bytes;
      }
    }
  }
  for (const auto& [profile, sum] : sums) {
    v1::LayoutUsage& usage = *state.add_layouts();
    profile.CopyTo(usage);
    usage.set_chunks(sum.chunks);
    usage.set_bytes(sum.bytes);
  }
  std::set<ShardId> unfinished = to_retry_;
  leader_.bundles.Describe(state, unfinished);
  for (const MisstoredChunk& chunk : queue_) unfinished.insert(chunk.handle.shard());
  for (const auto& [chunk, attempt] : attempts_) unfinished.insert(chunk.shard());
  for (const ShardId shard : leader_.catalog().owned_shards()) {
    // The profile of such objects is decided once they have their new number of replicas.
    if (policy().enabled() &&
        leader_.default_replicas.planner().HasWork(*leader_.machine().FindShard(shard),
                                                   leader_.fleet.directory().registry())) {
      unfinished.insert(shard);
    }
  }
  const size_t total = leader_.catalog().owned_shards().size();
  state.set_shards_total(static_cast<uint32_t>(total));
  state.set_shards_left(
      static_cast<uint32_t>(std::min(total, unfinished.size() + planner_.shards_left())));
  state.set_converting(state.converting() || state.shards_left() > 0 || !planner_.idle() ||
                       proposed_ > 0);
  if (state.shards_left() > 0) {
    const std::string why = WhyNotBegin();
    if (!why.empty() || !last_error_.empty())
      state.set_waiting_for(why.empty() ? last_error_ : why);
  }
  return state;
}

PolicyTracker::Topology PolicyTracker::Survey(Fleet& fleet, SteadyTime now) {
  const ClusterView& view = fleet.Servers();
  const absl::Duration outage_max = fleet.liveness.limits().window() * kOutageWindows;
  std::map<Tier, FailureDomains> by_tier = {{0, FailureDomains(view.size())}};
  std::set<std::pair<uint32_t, absl::string_view>> machines;  // domain, host
  const bool drains =
      absl::c_any_of(view.servers(), [](const ServerView& s) { return s.draining; });
  double capacity_sum = 0;
  double reported = 0;
  for (size_t i = 0; i < view.size(); ++i) {
    const ServerView& server = view.at(i);
    const ServerDirectory& directory = fleet.directory();
    if (!server.managed ||
        (!server.live && WasReplaced(directory.registry(), *directory.Find(server.server)))) {
      continue;
    }
    Disk& disk = disks_.try_emplace(server.server, Disk{0, now}).first->second;
    const bool dead = fleet.liveness.state(server.server) == LivenessState::kDead;
    if (!dead) disk.last_seen = now;
    if (server.live && server.capacity_bytes > 0) disk.capacity_bytes = server.capacity_bytes;
    if (server.draining || now - disk.last_seen > outage_max) continue;
    for (const Tier tier : std::set<Tier>{0, server.tier}) {
      by_tier[tier].resize(view.size());
      by_tier[tier][view.DomainAt(i)].push_back(disk.capacity_bytes);
    }
    machines.emplace(view.DomainAt(i), HostOfAddress(directory.Find(server.server)->address()));
    capacity_sum += static_cast<double>(disk.capacity_bytes);
    reported += disk.capacity_bytes > 0 ? 1 : 0;
    // A drain may need a shorter profile, and does not wait for a dead disk.
    provisional_ |= disk.capacity_bytes == 0 && !(dead && drains);
  }
  const uint64_t mean = reported == 0 ? 1 : static_cast<uint64_t>(capacity_sum / reported);
  for (auto& [tier, domains] : by_tier) {
    std::erase_if(domains, [](const auto& disks) { return disks.empty(); });
    for (auto& disks : domains) std::replace(disks.begin(), disks.end(), uint64_t{0}, mean);
  }
  FailureDomains all = std::move(by_tier.extract(0).mapped());
  return {std::move(all), machines.size(), std::move(by_tier)};
}

bool PolicyTracker::Update(Fleet& fleet, SteadyTime now) {
  const ServerDirectory& directory = fleet.directory();
  if (!policy_.enabled()) policy_ = ProtectionPolicy(directory.settings().default_replicas());
  if (directory.settings().protections().empty()) return false;
  provisional_ = false;
  Topology topology = Survey(fleet, now);
  if (topology == topology_ && directory.registry().version() == registry_version_) return false;
  topology_ = std::move(topology);
  registry_version_ = directory.registry().version();
  const ProtectionPolicy before =
      std::exchange(policy_, {directory.settings(), topology_.domains, topology_.machines,
                              directory.classes(), topology_.of_tiers});
  return policy_ != before;
}

}  // namespace ballast::master
