// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/erasure/bundle_loop.h"

#include <algorithm>
#include <optional>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/types/error.h"
#include "services/master/leader/leader.h"
#include "services/master/maintenance/reclaimable_space.h"

namespace ballast::master {
namespace {

constexpr size_t kBundleVisitsMax = 1024;
// Events are collected for this long, so that their commands share messages and log entries.
constexpr absl::Duration kBundleStepPause = absl::Milliseconds(5);
// Periods in heartbeat intervals. A chunk is bundled when it is one interval old.
constexpr int kQuietIntervals = 2;
constexpr int kShardQuietIntervals = 60;
constexpr int kDeathIntervals = 6;  // the other members may be deleted too
constexpr int kBacklogIntervals = 6;
constexpr int kSteadyIntervals = 12;
constexpr int kFailurePauseIntervalsMax = 12;
// Replaces those periods while space is short.
constexpr absl::Duration kHurriedPeriod = absl::Milliseconds(500);
constexpr absl::Duration kHurryAfterRefusal = absl::Seconds(5);
constexpr absl::Duration kClientsGoneAfter = absl::Seconds(1);
// The pauses for clients shrink to nothing as the available share falls from twice this to this.
constexpr double kYieldsAboveShare = 0.125;
constexpr uint64_t kShortBelowHeadrooms = 4;
// Bytes in flight: a quarter of the available space, within these limits.
constexpr uint64_t kBundleBudgetBytesMin = MiB(8);
constexpr uint64_t kBundleBudgetBytesMax = MiB(128);
constexpr uint64_t kFreeForCostlierOneIn = 10;
// A drain writes each live member two and a half times. While deletes go on, a bundle therefore waits until half
// of its members are dead. That ends if dead members reach this part of all, or a disk has only this part available.
constexpr uint64_t kDeadBytesOneIn = 6;
constexpr uint64_t kAvailableForDeadOneIn = 8;

BundleTable::Counts SumMemberBytes(MachineCatalog& catalog) {
  BundleTable::Counts sum;
  for (const ShardId shard : catalog.owned_shards()) {
    const BundleTable::Counts& counts = catalog.chunks(shard)->bundles().counts();
    sum.live_bytes += counts.live_bytes;
    sum.dead_bytes += counts.dead_bytes;
  }
  return sum;
}

constexpr absl::Duration kBundleDrainTimeout = absl::Minutes(1);
constexpr size_t kLostBundlesPerTick = 16;

bool IsLostMember(const ChunkStatus& piece) {
  return piece.stripe->is_member() && piece.present() == 0 && !piece.rebuildable();
}

// Whether a member's replicas survive as many lost zones as its bundle does.
bool ReplicasAreSpread(const ClusterView& view, const ChunkStatus& member, uint32_t replicas) {
  std::set<absl::string_view> own;
  std::set<absl::string_view> all;
  for (const StripeStatus::Holder& holder : member.stripe->holders) {
    if (!holder.replica.counts || holder.replica.draining) continue;
    const absl::string_view zone = view.Find(holder.replica.server)->zone;
    all.insert(zone);
    if (holder.index == member.stripe->index) own.insert(zone);
  }
  const ErasureProfile profile = member.stripe->layout.profile;
  const uint32_t survived =
      profile.parity /
      std::max(view.FragmentsPerDomain(profile.fragments(), member.storage_class), 1u);
  return own.size() >= std::min<size_t>({all.size(), view.HomeZones(member.storage_class), replicas,
                                         survived + 1});
}

}  // namespace

// Of the disks that accept data.
struct BundleLoop::Conditions {
  uint64_t budget_bytes = 0;
  double yielding = 0;  // as for BundlePace
  bool hurries = false;
  bool exhausted = false;  // little more than the reserves is left
  bool compacting = false;
  bool may_grow = false;
  bool awaits_deaths = false;
  bool lacks_disks = false;  // for the store's profile
};

BundleLoop::BundleLoop(Leader& leader)
    : leader_(leader),
      former_(leader, [this] { step_.After(kBundleStepPause); }),
      drainer_(leader, [this] { step_.After(kBundleStepPause); }),
      step_(leader.executor(), [this] { Step(); }) {}

bool BundleLoop::enabled() const { return leader_.conversions.policy().enabled(); }

absl::Duration BundleLoop::interval() const { return leader_.fleet.liveness.limits().interval; }

// --- events --------------------------------------------------------------------------------------

void BundleLoop::Rescan(ShardId shard) {
  former_.Cancel(shard);
  planner_.Forget(shard);
  const ChunkTable* const table = leader_.catalog().chunks(shard);
  if (table == nullptr || !enabled()) return;
  has_bundles_ |= !table->bundles().empty();
  paused_until_ = leader_.Now();
  last_error_.clear();
  finder_.Scan(shard);
}

void BundleLoop::OnObjectChanged(ShardId shard, absl::string_view key, Generation generation) {
  if (!enabled()) return;
  finder_.NoteObject(shard, key, generation);
  const SteadyTime now = leader_.Now();
  commits_.Extend(interval() * (kQuietIntervals + 1), now);
}

void BundleLoop::OnBundleChanged(ShardId shard, const Bundle& bundle) {
  has_bundles_ = true;
  if (bundle.dead_mask != 0 && !bundle.draining)
    deaths_.Extend(interval() * kDeathIntervals, leader_.Now());
  if (enabled()) finder_.NoteBundle(shard, bundle);
}

void BundleLoop::OnClientRequest(uint64_t weight) {
  pace_.OnRequests(weight, leader_.Now() + kClientsGoneAfter);
}

void BundleLoop::OnClientReads(uint64_t count) {
  pace_.OnRequests(count, leader_.Now() + interval() + kClientsGoneAfter);
}

void BundleLoop::OnCommandResult(ServerIndex server, uint64_t command_id,
                                 const absl::Status& status) {
  former_.OnCommandResult(server, command_id, status);
  OnReport();
}

void BundleLoop::OnReport() {
  if (in_flight() > 0) step_.After(kBundleStepPause);
}

void BundleLoop::Recode(ChunkHandle piece) {
  const std::optional<Bundle> bundle = Find(piece);
  if (!bundle.has_value() || bundle->draining) return;
  const ChunkHandle handle(piece.shard(), bundle->first_parity);
  if (!planner_.drains.Contains(handle))
    LogError("master.wrong_parity", {{"chunk", handle.ToString()}});
  planner_.drains.Add({DrainReason::kUnsafe, 0, leader_.Now(), handle});
}

// --- a step --------------------------------------------------------------------------------------

void BundleLoop::Tick() {
  pace_.Tick(leader_.Now());
  for (const ChunkHandle bundle : drainer_.TakeRecovered()) finder_.Scan(bundle.shard());
  Step();
}

void BundleLoop::StepDrains() {
  const BundleDrainer::GivenUp given_up = drainer_.Step();
  for (const ChunkHandle bundle : given_up.stalled) {
    planner_.drains.Remove(bundle);
    planner_.drains.Add({DrainReason::kStalled, 0, leader_.Now(), bundle});
    drains_stall_ = true;
    last_error_ = "small objects that leave a bundle lack replicas";
  }
  for (const ChunkHandle bundle : given_up.lost) {
    planner_.ForgetBundle(bundle.shard(), *Find(bundle));
  }
}

void BundleLoop::Step() {
  coming_bytes_ = 0;
  reclaimable_bytes_ = 0;
  const ServerDirectory& directory = leader_.fleet.directory();
  if (!enabled() || directory.recalled() || (finder_.idle() && planner_.idle() && in_flight() == 0))
    return;
  const SteadyTime now = leader_.Now();
  for (const BundleFormer::Outcome& outcome : former_.Step()) OnEnded(outcome);
  StepDrains();
  if (finder_.Step({leader_.machine(), leader_.conversions.policy(), planner_,
                    directory.registry().version(), now},
                   kBundleVisitsMax)) {
    step_.After(kBundleStepPause);
  }
  const Conditions conditions = Survey();
  traffic_ = conditions.hurries ? v1::TRAFFIC_CLASS_REPAIR : v1::TRAFFIC_CLASS_REBALANCE;
  // Repair may be waiting for the same space.
  obstacle_ = leader_.conversions.WhyNotBegin(/*yields_to_repair=*/!conditions.hurries);
  if (!finder_.has_noted_bundles()) BeginSome(conditions);
  leader_.commands.Flush();
  if (obstacle_.empty() && conditions.lacks_disks)
    obstacle_ = "the profile needs more working disks";
  if (!conditions.lacks_disks) CountComingBytes();
  if (planner_.idle()) {
    failing_ = {};
    drains_stall_ = false;
    failure_pause_ = absl::ZeroDuration();
    last_error_.clear();
  }
  failing_.Prune([this](ChunkHandle chunk) { return leader_.machine().HasChunk(chunk); });
}

BundleLoop::Conditions BundleLoop::Survey() const {
  Conditions conditions;
  size_t disks = 0;
  uint64_t available = 0;
  uint64_t capacity = 0;
  uint64_t headroom = 0;
  bool roomy = true;
  for (const ServerView& server : leader_.fleet.Servers().servers()) {
    // Restoring redundancy may take any space.
    conditions.may_grow |= server.managed && !server.live;
    if (!server.accepts) continue;
    ++disks;
    available += leader_.fleet.AvailableBytes(server.server);
    roomy &= leader_.fleet.AvailableBytes(server.server) >
             server.capacity_bytes / kAvailableForDeadOneIn;
    capacity += server.capacity_bytes;
    headroom += HeadroomBytes(server.capacity_bytes);
    conditions.compacting |= leader_.space.IsCompacting(server.server);
  }
  conditions.budget_bytes = std::clamp(available / 4, kBundleBudgetBytesMin, kBundleBudgetBytesMax);
  conditions.hurries = leader_.Now() < hurry_until_ || available < headroom * kShortBelowHeadrooms;
  const double share = static_cast<double>(available) / static_cast<double>(capacity + 1);
  conditions.yielding =
      conditions.hurries ? 0 : std::clamp(share / kYieldsAboveShare - 1, 0.0, 1.0);
  conditions.exhausted = conditions.hurries && conditions.budget_bytes == kBundleBudgetBytesMin;
  conditions.may_grow |= available > capacity / kFreeForCostlierOneIn;
  if (roomy && !conditions.hurries && leader_.Now() <= deaths_.ends) {
    const BundleTable::Counts members = SumMemberBytes(leader_.catalog());
    conditions.awaits_deaths =
        members.dead_bytes * kDeadBytesOneIn < members.live_bytes + members.dead_bytes;
  }
  conditions.lacks_disks = disks < leader_.conversions.policy().ProfileOfBucket("").fragments();
  return conditions;
}

std::optional<Bundle> BundleLoop::Find(ChunkHandle piece) const {
  const ChunkTable* const table = leader_.catalog().chunks(piece.shard());
  return table == nullptr ? std::nullopt : table->bundles().Of(piece.sequence());
}

bool BundleLoop::MayChange(ShardId shard) const {
  return leader_.fleet.IsSettled(shard) && !leader_.fleet.replicas.HasChunksAbove(shard) &&
         !leader_.parity_adoption.Awaits(shard);
}

void BundleLoop::BeginSome(const Conditions& conditions) {
  const SteadyTime now = leader_.Now();
  BundlePlanner::Timing timing{interval(), interval() * kQuietIntervals,
                               interval() * kShardQuietIntervals};
  if (conditions.hurries) {
    timing = {kHurriedPeriod, kHurriedPeriod * 2, kHurriedPeriod * 4, conditions.exhausted};
  }
  for (size_t left = pace_.Allowance(in_flight(), conditions.yielding, now); left > 0; --left) {
    if (planner_.Plan(leader_.machine(), timing, now)) return step_.After(kBundleStepPause);
    const bool may_form = planner_.has_group() && obstacle_.empty() && now >= paused_until_ &&
                          former_.parity_bytes() < conditions.budget_bytes;
    // Drains get at most half of the places, since they add work for forming.
    const bool may_drain =
        drainer_.size() < (may_form ? former_.size() : BundlePace::kInFlightMax / 2) &&
        drainer_.copy_bytes() < conditions.budget_bytes;
    const auto drain = planner_.drains.Take([&](const BundleDrainQueue::Drain& queued) {
      return may_drain && IsDue(queued, conditions);
    });
    if (drain.has_value()) {
      drainer_.Begin(drain->bundle);
    } else if (may_form) {
      BeginForming(planner_.TakeGroup());
    } else {
      return;
    }
    pace_.OnBegun(now);
  }
}

bool BundleLoop::IsDue(const BundleDrainQueue::Drain& drain, const Conditions& conditions) {
  const absl::Duration age = leader_.Now() - drain.since;
  if (drain.reason == DrainReason::kUnsafe) return true;
  if (drain.reason == DrainReason::kStalled) return age >= interval();
  if (!obstacle_.empty()) return false;
  // A drain takes space until its members are bundled again, and their surplus replicas compacted away.
  if ((conditions.hurries && planner_.has_group()) ||
      (conditions.exhausted && (former_.size() > 0 || conditions.compacting))) {
    // With steady writes that never ends, so necessary drains go on, one at a time.
    if (drain.reason == DrainReason::kRefill || drainer_.size() > 0) return false;
    const uint64_t unbundled = planner_.UnplannedBytes(leader_.Now()) + former_.parity_bytes();
    if (2 * unbundled >= conditions.budget_bytes) return false;
  }
  if (drain.reason == DrainReason::kCostlierProfile) {
    if (!conditions.may_grow)
      last_error_ = "the new protection takes more space, and the disks are 90% full";
    return conditions.may_grow;
  }
  if (drain.reason == DrainReason::kProfile) return true;
  if (conditions.lacks_disks) return false;
  if (conditions.awaits_deaths) {
    const std::optional<Bundle> bundle = Find(drain.bundle);
    if (bundle.has_value() && 2U * drain.live_members > bundle->profile.data) return false;
  }
  return drain.reason == DrainReason::kRefill ||
         age >= (conditions.hurries ? kHurriedPeriod : interval() * kDeathIntervals);
}

// --- forming -------------------------------------------------------------------------------------

bool BundleLoop::IsCurrent(const BundleGroup& group) const {
  const ChunkTable* const table = leader_.catalog().chunks(group.members.front().shard());
  return table != nullptr && absl::c_all_of(group.members, [&](ChunkHandle member) {
           const auto record = table->Get(member.sequence());
           return record.has_value() && record->wanted_replicas() == group.wanted_replicas &&
                  !table->bundles().Of(member.sequence()).has_value();
         });
}

void BundleLoop::BeginForming(BundleGroup group) {
  const auto must_wait = [this](ChunkHandle member) {
    const std::optional<ChunkStatus> chunk = leader_.fleet.FindChunk(member);
    return !chunk.has_value() || !MayChange(member.shard()) ||
           BundleFormer::PossibleKeepers(*chunk).empty() || former_.IsForming(member) ||
           failing_.IsPaused(member, leader_.Now());
  };
  if (IsCurrent(group) && absl::c_none_of(group.members, must_wait)) {
    return former_.Begin(std::move(group), traffic_);
  }
  for (const ChunkHandle member : group.members)
    Release(member, must_wait(member) ? leader_.Now() + interval() : SteadyTime());
}

void BundleLoop::OnEnded(const BundleFormer::Outcome& outcome) {
  const std::vector<ChunkHandle>& members = outcome.group.members;
  const SteadyTime now = leader_.Now();
  for (const ChunkHandle member : members)
    Release(member, outcome.status.ok() ? SteadyTime() : now);
  if (outcome.status.ok()) {
    totals_.set_chunks_converted(totals_.chunks_converted() + members.size());
    totals_.set_bytes_converted(totals_.bytes_converted() + outcome.member_bytes);
    for (const ChunkHandle member : members) failing_.OnSuccess(member);
    failure_pause_ = absl::ZeroDuration();
    last_error_.clear();
    drains_stall_ = false;
    leader_.space.OnProgress();
    return;
  }
  if (absl::IsCancelled(outcome.status) || !IsCurrent(outcome.group)) return;
  last_error_ =
      absl::StrCat("small objects stay replicated for now (", outcome.status.message(), ")");
  const bool is_fault = ReasonOf(outcome.status) != v1::REASON_NO_SPACE;
  if (is_fault) {
    totals_.set_conversions_failed(totals_.conversions_failed() + 1);
    failing_.OnFailure(members.front(), outcome.status, interval(), now);
  }
  if (now < paused_until_) return;
  failure_pause_ = std::clamp(failure_pause_ * 2, interval() / 32,
                              interval() * (is_fault ? kFailurePauseIntervalsMax : 1));
  paused_until_ = now + failure_pause_;
  if (is_fault) {
    LogWarning("master.bundling_failed",
               {{"chunk", members.front().ToString()}, {"error", last_error_}});
  }
}

void BundleLoop::Release(ChunkHandle member, SteadyTime since) {
  const ShardId shard = member.shard();
  if (leader_.catalog().chunks(shard) == nullptr) return;
  if (!planner_.Release(*leader_.machine().FindShard(shard), member.sequence(), since,
                        leader_.Now())) {
    finder_.Scan(shard);
  }
}

// --- space ---------------------------------------------------------------------------------------

bool BundleLoop::Hurry() {
  hurry_until_ = leader_.Now() + kHurryAfterRefusal;
  return coming_bytes_ > 0;
}

void BundleLoop::CountComingBytes() {
  uint64_t dead = 0;
  auto reclaimable = static_cast<double>(drainer_.copy_bytes());
  if (!planner_.drains.empty()) {
    for (const ShardId shard : leader_.catalog().owned_shards()) {
      const BundleTable::Counts& counts = leader_.catalog().chunks(shard)->bundles().counts();
      if (counts.dead_bytes == 0) continue;
      dead += counts.dead_bytes;
      const double parity_per_byte = static_cast<double>(counts.parity_bytes) /
                                     static_cast<double>(counts.live_bytes + counts.dead_bytes);
      reclaimable += static_cast<double>(counts.dead_bytes) * (1 + parity_per_byte);
    }
  }
  reclaimable_bytes_ = static_cast<uint64_t>(reclaimable);
  if (!obstacle_.empty() || failure_pause_ >= interval()) return;
  coming_bytes_ =
      planner_.UnplannedBytes(leader_.Now()) + former_.parity_bytes() + (drains_stall_ ? 0 : dead);
}

void BundleLoop::KeepWorkingSpace(std::vector<PlacementCandidate>& candidates) const {
  if (!has_bundles_) return;
  for (PlacementCandidate& disk : candidates) {
    disk.free_bytes -= std::min(disk.free_bytes, WorkingSpaceBytes(disk.capacity_bytes));
  }
}

void BundleLoop::Describe(v1::ProtectionState& state, std::set<ShardId>& unfinished) const {
  state.set_chunks_converted(state.chunks_converted() + totals_.chunks_converted());
  state.set_bytes_converted(state.bytes_converted() + totals_.bytes_converted());
  state.set_conversions_failed(state.conversions_failed() + totals_.conversions_failed());
  state.set_bundles(true);  // programs of 1.1 read it
  if (finder_.idle() && planner_.idle()) return;
  const SteadyTime now = leader_.Now();
  const absl::Duration steady = interval() * kSteadyIntervals;
  state.set_converting(!commits_.HasLasted(steady, now) && !deaths_.HasLasted(steady, now));
  state.set_waiting_for(obstacle_.empty() ? last_error_ : obstacle_);
  const bool routine = planner_.drains.all_routine() && state.waiting_for().empty();
  for (const ShardId shard : leader_.catalog().owned_shards()) {
    if (finder_.IsScanning(shard) ||
        (routine ? planner_.HasUnplanned(shard, now - interval() * kBacklogIntervals)
                 : planner_.HasWork(shard))) {
      unfinished.insert(shard);
    }
  }
}

void BundleDrainer::Begin(ChunkHandle handle) {
  const std::optional<Bundle> bundle = leader_.bundles.Find(handle);
  if (!bundle.has_value() || drains_.contains(handle)) return;
  Drain begun{leader_.Now() + kBundleDrainTimeout, FreshChecks(leader_.commands.ledger.last_id())};
  Drain& drain = drains_.emplace(handle, std::move(begun)).first->second;
  for (uint32_t i = 0; i < bundle->profile.data; ++i) {
    const ChunkRecord member = *leader_.catalog().chunks(handle.shard())->Get(bundle->piece(i));
    if (bundle->IsLiveMember(i))
      drain.copy_bytes += uint64_t{member.length_bytes()} * (member.wanted_replicas() - 1);
  }
  leader_.repair.OnBundleChanged(handle.shard(), *bundle);
  Advance(handle, *bundle, drain);
}

FreshChecks* BundleDrainer::FindChecks(ChunkHandle member) {
  if (drains_.empty()) return nullptr;
  const std::optional<Bundle> bundle = leader_.bundles.Find(member);
  if (!bundle.has_value()) return nullptr;
  const auto drain = drains_.find(ChunkHandle(member.shard(), bundle->first_parity));
  return drain == drains_.end() ? nullptr : &drain->second.checks;
}

void BundleDrainer::OnIntact(ServerIndex server, ChunkHandle member, uint64_t command_id) {
  if (FreshChecks* const checks = FindChecks(member)) checks->OnIntact(server, member, command_id);
}

void BundleDrainer::OnUnsound(ServerIndex server, ChunkHandle member) {
  if (FreshChecks* const checks = FindChecks(member)) checks->OnUnsound(server, member);
}

void BundleDrainer::OnSessionEnded(ServerIndex server) {
  for (auto& [handle, drain] : drains_) drain.checks.OnSessionEnded(server);
}

BundleDrainer::GivenUp BundleDrainer::Step() {
  GivenUp given_up;
  for (auto it = drains_.begin(); it != drains_.end();) {
    const auto current = it++;
    auto& [handle, drain] = *current;
    if (drain.logging) continue;
    const std::optional<Bundle> bundle = leader_.bundles.Find(handle);
    if (bundle.has_value() && leader_.Now() < drain.deadline) {
      Advance(handle, *bundle, drain);
      continue;
    }
    if (HasLostMember(handle)) {
      lost_.insert(given_up.lost.emplace_back(handle));
    } else if (bundle.has_value()) {
      given_up.stalled.push_back(handle);
    }
    drains_.erase(current);
  }
  return given_up;
}

bool BundleDrainer::HasLostMember(ChunkHandle handle) const {
  const std::optional<Bundle> bundle = leader_.bundles.Find(handle);
  return bundle.has_value() && std::ranges::any_of(bundle->members, [&](uint64_t member) {
           return IsLostMember(*leader_.fleet.FindChunk(ChunkHandle(handle.shard(), member)));
         });
}

std::vector<ChunkHandle> BundleDrainer::TakeRecovered() {
  std::vector<ChunkHandle> recovered;
  auto it = lost_.lower_bound(next_lost_);
  for (size_t left = kLostBundlesPerTick; left > 0 && it != lost_.end(); --left) {
    const ChunkHandle handle = *it++;
    if (!HasLostMember(handle)) lost_.erase(recovered.emplace_back(handle));
  }
  next_lost_ = it == lost_.end() ? ChunkHandle() : *it;
  return recovered;
}

void BundleDrainer::Advance(ChunkHandle handle, const Bundle& bundle, Drain& drain) {
  const ShardId shard = handle.shard();
  if (!leader_.bundles.MayChange(shard)) return;
  mlog::Command command = CommandFor(shard);
  if (bundle.draining) {
    const uint32_t disks =
        std::max(leader_.conversions.policy().disks(), bundle.profile.parity + 1);
    bool ready = true;
    for (uint32_t i = 0; i < bundle.profile.data; ++i) {
      if (bundle.IsLiveMember(i))
        ready &= VerifyReplicas(ChunkHandle(shard, bundle.piece(i)), disks, drain);
    }
    if (!ready) return;
    command.mutable_dissolve_bundle()->set_first_parity(bundle.first_parity);
  } else {
    command.mutable_drain_bundle()->set_first_parity(bundle.first_parity);
  }
  drain.logging = true;
  leader_.proposer().Propose(
      std::move(command), life_.Guard([this, &drain](const absl::StatusOr<mlog::Result>& result) {
        drain.logging = false;
        if (!WasExecuted(result)) drain.deadline = leader_.Now();
        wake_();
      }));
}

bool BundleDrainer::VerifyReplicas(ChunkHandle member, uint32_t replicas_max, Drain& drain) {
  const ChunkStatus chunk = *leader_.fleet.FindChunk(member);
  const uint32_t needed = std::min(chunk.wanted_replicas, replicas_max);
  uint32_t firm = 0;
  for (const ReplicaStatus& replica : chunk.replicas) {
    if (!replica.counts ||
        leader_.commands.ledger.IsUnderWay(replica.server, CommandKind::kVerify, member)) {
      continue;
    }
    if (!replica.verified || !drain.checks.IsIntact(replica.server, member)) {
      // A drain that lacks replicas may time out again and again.
      if (!replica.verified || chunk.counting() >= static_cast<int>(needed))
        leader_.commands.Verify(replica.server, member);
    } else if (replica.logged && replica.firm()) {
      ++firm;
    }
  }
  if (leader_.copies.scheduler.HasChunk(member) || leader_.copies.IsLoggingTrim(member))
    return false;
  if (IsLostMember(chunk)) drain.deadline = leader_.Now();
  return firm >= needed && ReplicasAreSpread(leader_.fleet.Servers(), chunk, needed);
}

uint64_t BundleDrainer::copy_bytes() const {
  uint64_t bytes = 0;
  for (const auto& [handle, drain] : drains_) bytes += drain.copy_bytes;
  return bytes;
}

}  // namespace ballast::master
