// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/repair/repair_loop.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/types/cluster/server_place.h"
#include "common/types/error.h"
#include "services/master/fleet/write_safety.h"
#include "services/master/leader/leader.h"

namespace ballast::master {
namespace {

constexpr uint64_t kBytesPerMb = 1'000'000;
// Looked at when copies have ended: their chunks, and a little of the walk.
constexpr size_t kNotedStep = 64;
constexpr size_t kOffersMin = 16;
constexpr size_t kShortWritesMax = 65536;
constexpr size_t kShortWritesPerTick = 256;

// Servers without a zone are not grouped: nobody has said that they fail together.
std::string MachineName(const v1::RegisteredServer& server) {
  return server.zone().empty() ? ""
                               : absl::StrCat(server.zone(), " ", HostOfAddress(server.address()));
}

size_t CountReceivers(const ClusterView& view) {
  return static_cast<size_t>(
      absl::c_count_if(view.servers(), [](const ServerView& s) { return s.accepts; }));
}

}  // namespace

RepairLoop::RepairLoop(Leader& leader, const RepairLimits& limits)
    : leader_(leader),
      limits_(limits),
      lost_(leader.machine().lost_servers()),
      last_change_(leader.Now()),
      walk_on_(leader.executor(),
               [this] {
                 Walk(limits_.examined_fresh_max);
                 Repair();
               }),
      repair_(leader.executor(), [this] {
        Walk(kNotedStep);
        Repair();
      }) {
  BeginRound();
}

void RepairLoop::BeginRound() {
  fresh_since_ = leader_.Now();
  failing_.EndPauses();
  queue_.BeginRound();
}

// --- events --------------------------------------------------------------------------------------

double RepairLoop::CapacityShare(ServerIndex server) const {
  // Those that were not heard in this term count as the mean of the others.
  double sum = 0;
  double reported = 0;
  double registered = 0;
  for (const v1::RegisteredServer& entry : leader_.fleet.directory().registry().servers()) {
    if (entry.state() == v1::SERVER_STATE_REMOVED || entry.no_placement()) {
      continue;
    }
    ++registered;
    if (const auto* const report = leader_.fleet.FindReport(ServerIndex(entry.server_index()))) {
      ++reported;
      sum += static_cast<double>(report->capacity_bytes);
    }
  }
  const ServerReport* const own = leader_.fleet.FindReport(server);
  if (own == nullptr || sum == 0) {
    return registered == 0 ? 0 : 1 / registered;
  }
  return static_cast<double>(own->capacity_bytes) / (sum * registered / reported);
}

void RepairLoop::OnTransition(const Liveness::Transition& change) {
  const bool died = change.to == LivenessState::kDead;
  if (!died) {
    lost_.OnBack(change.server);
    awaited_until_.erase(change.server);
  }
  const v1::RegisteredServer* const server = leader_.fleet.directory().Find(change.server);
  // One that nothing is placed on has nothing that could be missed.
  if ((!died && change.from != LivenessState::kDead) || server == nullptr ||
      server->no_placement()) {
    return;
  }
  const SteadyTime now = leader_.Now();
  // One that this term has never heard was silent already when the operator spoke, or when an
  // earlier leader gave it up.
  const bool given_up =
      change.from == LivenessState::kUnknown && (released_ || lost_.lost().contains(change.server));
  if (died && (given_up || WasReplaced(leader_.fleet.directory().registry(), *server))) {
    lost_.GiveUp(change.server);
  } else if (died) {
    lost_.OnDead(change.server, now);
    const ServerReport* const report = leader_.fleet.FindReport(change.server);
    if (report == nullptr || report->health != v1::SERVER_HEALTH_FAILED) {
      awaited_until_[change.server] =
          now + leader_.fleet.liveness.limits().interval * limits_.rebuild_hold_intervals;
    }
    const bool was_open = breaker_.open();
    const absl::Duration silence =
        leader_.fleet.liveness.SinceHeartbeat(change.server, now).value_or(absl::ZeroDuration());
    breaker_.OnDead(change.server, CapacityShare(change.server), now - silence, now,
                    MachineName(*server));
    if (breaker_.open() && !was_open) {
      LogWarning("master.loss_breaker_opened", {{"silent_servers", breaker_.silent_count()}});
    }
  } else {
    breaker_.OnBack(change.server, now);
  }
  last_change_ = now;
  BeginRound();
}

void RepairLoop::SeeAway() {
  const std::vector<ServerIndex>& away = leader_.fleet.liveness.away();
  if (away != away_) {
    LogInfo("master.servers_away", {{"count", away.size()}, {"before", away_.size()}});
    away_ = away;
    last_change_ = leader_.Now();
    BeginRound();
  }
}

void RepairLoop::OnRegistryChanged() {
  for (const v1::RegisteredServer& server : leader_.fleet.directory().registry().servers()) {
    if (server.state() == v1::SERVER_STATE_REMOVED) {
      breaker_.OnBack(ServerIndex(server.server_index()), leader_.Now());
      lost_.OnBack(ServerIndex(server.server_index()));
      drains_.Forget(ServerIndex(server.server_index()));
    }
  }
  const ServerDirectory& directory = leader_.fleet.directory();
  std::erase_if(awaited_until_, [&](const auto& awaited) {
    const v1::RegisteredServer* const server = directory.Find(awaited.first);
    return server == nullptr || server->state() != v1::SERVER_STATE_ACTIVE ||
           WasReplaced(directory.registry(), *server);
  });
  BeginRound();
}

void RepairLoop::OnShortWrite(ChunkHandle handle) {
  if (short_writes_.size() == kShortWritesMax) short_writes_.pop_back();
  short_writes_.push_front(handle);
  if (!receivers_.has_value()) receivers_ = CountReceivers(leader_.fleet.Servers());
}

void RepairLoop::OnBundleChanged(ShardId shard, const Bundle& bundle) {
  if (!bundle.draining) return;
  for (const uint64_t member : bundle.members) queue_.Note({ChunkHandle(shard, member)});
  repair_.Soon();
}

void RepairLoop::QueueShortWrites(size_t receivers) {
  if (!receivers_.has_value()) return;
  // A further server may be the one that earlier short writes had to do without.
  if (std::exchange(*receivers_, receivers) < receivers) BeginRound();
  for (size_t left = std::min(short_writes_.size(), kShortWritesPerTick); left > 0; --left) {
    const ChunkHandle handle = short_writes_.front();
    short_writes_.pop_front();
    const std::optional<ChunkStatus> chunk = leader_.fleet.FindSettledChunk(handle);
    if (!chunk.has_value()) {
      if (leader_.machine().HasChunk(handle)) short_writes_.push_back(handle);
      continue;
    }
    const ChunkNeed need = Assess(leader_.fleet.Servers(), *chunk).need;
    const bool can_copy = (need == ChunkNeed::kCopy || need == ChunkNeed::kSpread) &&
                          receivers > static_cast<size_t>(chunk->present());
    if (can_copy) queue_.Note({handle});
    if (can_copy || chunk->counting() < chunk->present()) short_writes_.push_back(handle);
  }
}

void RepairLoop::ReleaseBreaker() {
  released_ = true;
  failing_.EndPauses();
  awaited_until_.clear();
  breaker_.Release();
  lost_.GiveUpUntil(leader_.Now());
  LogLostServers();
  queue_.BeginRound();
}

void RepairLoop::LogLostServers() {
  if (logging_lost_ || lost_.lost() == leader_.machine().lost_servers()) return;
  mlog::Command command;
  mlog::Command::SetLostServers& op = *command.mutable_set_lost_servers();
  for (const ServerIndex server : lost_.lost()) {
    op.add_server_indexes(server.value());
  }
  logging_lost_ = true;
  // After a failure the lists still differ, and the next tick tries again.
  leader_.proposer().Propose(
      std::move(command),
      life_.Guard([this](const absl::StatusOr<mlog::Result>&) { logging_lost_ = false; }));
}

// --- the walk ------------------------------------------------------------------------------------

void RepairLoop::Tick() {
  breaker_.Tick(leader_.Now());
  if (!breaker_.open()) {
    lost_.GiveUpUntil(leader_.Now() - breaker_.limits().within);
  }
  LogLostServers();
  SeeAway();
  const size_t receivers = CountReceivers(leader_.fleet.Servers());
  const v1::Settings& settings = leader_.fleet.directory().settings();
  CopyScheduler& copies = leader_.copies.scheduler;
  copies.SetRate(CopyBudget::kRepair, settings.repair_total_mbps() * kBytesPerMb, receivers,
                 leader_.Now());
  copies.SetRate(CopyBudget::kRebalance, settings.rebalance_total_mbps() * kBytesPerMb, receivers,
                 leader_.Now());
  QueueShortWrites(receivers);
  Walk(limits_.examined_max);
  SeeReported();
  failing_.Prune([this](ChunkHandle handle) {
    const std::optional<ChunkStatus> chunk = leader_.fleet.FindSettledChunk(handle);
    const auto need = chunk ? ClassOf(Assess(leader_.fleet.Servers(), *chunk)) : std::nullopt;
    return need.has_value() && need != NeedClass::kGather;
  });
  Repair();
}

void RepairLoop::SeeReported() {
  if (round_ == 0 || queue_.counts().unsettled_shards > 0) {
    counted_from_.reset();
  } else if (!counted_from_.has_value()) {
    // The round under way may have passed by what came last.
    counted_from_ = leader_.garbage.rounds() + 2;
  }
}

void RepairLoop::Walk(size_t examine_max) {
  const auto reports = [this](ShardId shard) { return leader_.fleet.ReportsOf(shard); };
  queue_.Step({leader_.catalog(), leader_.fleet.Servers(), reports, leader_.HeatEpoch()},
              examine_max);
  if (queue_.rounds() != round_) {
    round_ = queue_.rounds();
    SeeRound();
  }
  if (queue_.fresh_round()) {
    walk_on_.Soon();
  }
}

void RepairLoop::SeeRound() {
  for (auto it = blocked_.begin(); it != blocked_.end();) {
    const bool old = it->second.round + 1 < round_ && it->second.until <= leader_.Now();
    it = old && !failing_.IsPaused(it->first, leader_.Now()) ? blocked_.erase(it) : std::next(it);
  }
  drains_.Update(leader_.fleet.Servers(), queue_.counts());
}

// --- repair --------------------------------------------------------------------------------------

void RepairLoop::Repair() {
  const SteadyTime now = leader_.Now();
  const bool searching = queue_.fresh_round() && now - fresh_since_ < limits_.urgent_first;
  const bool quiet = now - last_change_ >=
                     leader_.fleet.liveness.limits().interval * limits_.surplus_hold_intervals;
  const NeedClass last = breaker_.open() || searching          ? NeedClass::kOneLeft
                         : !WhyNotTrim().empty()               ? NeedClass::kMoreLeft
                         : !quiet                              ? NeedClass::kDamaged
                         : leader_.rebalance.AllowsGathering() ? NeedClass::kGather
                                                               : NeedClass::kRelocate;
  if (!queue_.HasNeeds(NeedClass::kOneLeft, last)) return;
  // Every plan of a copy looks at all servers.
  const size_t affordable = limits_.servers_examined_max / (leader_.fleet.Servers().size() + 1);
  const size_t offers_max = std::min(std::max(affordable, kOffersMin), limits_.offers_max);
  const bool more = queue_.Offer(NeedClass::kOneLeft, last, offers_max,
                                 std::min(limits_.busy_max, offers_max / 4),
                                 [this](ChunkHandle handle, NeedClass) { return Take(handle); });
  leader_.commands.Flush();
  if (more) repair_.Soon();
  for (const CopyBudget budget : {CopyBudget::kRepair, CopyBudget::kRebalance}) {
    if (const auto free = leader_.copies.scheduler.NextFree(budget, now)) {
      repair_.After(*free - now);
    }
  }
}

RepairQueue::Verdict RepairLoop::Take(ChunkHandle handle) {
  // A copy under way changes what the chunk needs; it is looked at again when that has ended.
  if (leader_.copies.scheduler.HasChunk(handle)) {
    return RepairQueue::Verdict::kTaken;
  }
  const auto blocked = blocked_.find(handle);
  if (failing_.IsPaused(handle, leader_.Now()) ||
      (blocked != blocked_.end() && leader_.Now() < blocked->second.until)) {
    return RepairQueue::Verdict::kBlocked;
  }
  const std::optional<ChunkStatus> chunk = leader_.fleet.FindSettledChunk(handle);
  const ChunkNeed need =
      chunk.has_value() ? Assess(leader_.fleet.Servers(), *chunk).need : ChunkNeed::kNone;
  if (need == ChunkNeed::kNone || need == ChunkNeed::kLost) return RepairQueue::Verdict::kTaken;
  if (leader_.parity_adoption.Holds(*chunk)) return RepairQueue::Verdict::kBlocked;
  if (need != ChunkNeed::kCopy && leader_.fleet.replicas.HasChunksAbove(handle.shard())) {
    return Block(handle, absl::FailedPreconditionError(kMetadataMayBeOld), absl::ZeroDuration());
  }
  if (chunk->placed_as_fragment()) {
    if (const auto held = HoldFragment(*chunk)) return *held;
  }
  switch (need) {
    case ChunkNeed::kGather:
      return leader_.rebalance.MayGather(handle) ? Copy(*chunk, need)
                                                 : RepairQueue::Verdict::kBlocked;
    case ChunkNeed::kCopy:
    case ChunkNeed::kDrain:
    case ChunkNeed::kSpread:
    case ChunkNeed::kRelocate:
    case ChunkNeed::kUnbundle:
      return Copy(*chunk, need);
    case ChunkNeed::kLeave:
      return Trim(handle, ChooseLeaving(*chunk), chunk->wanted_replicas);
    case ChunkNeed::kTrim:
      if (AwaitsMoreReplicas(leader_.machine().FindShard(handle.shard())->drafts(),
                             handle.sequence(), leader_.conversions.policy())) {
        return Block(handle, absl::UnavailableError("its object is still being written"),
                     absl::ZeroDuration());
      }
      return Trim(handle, ChooseSurplus(leader_.fleet.Servers(), *chunk), chunk->wanted_replicas);
    case ChunkNeed::kDamaged:
      return TrimDamaged(*chunk, chunk->wanted_replicas);
    case ChunkNeed::kNone:
    case ChunkNeed::kLost:
      break;
  }
  return RepairQueue::Verdict::kTaken;
}

std::optional<RepairQueue::Verdict> RepairLoop::HoldFragment(const ChunkStatus& chunk) {
  const StripeStatus& stripe = *chunk.stripe;
  for (uint32_t i = 0; i < stripe.layout.profile.fragments(); ++i) {
    // Its target is chosen when the sibling's is known.
    if (leader_.copies.scheduler.HasChunk(stripe.HandleOf(i))) return RepairQueue::Verdict::kBusy;
  }
  const auto awaited = [&](const ReplicaStatus& replica) {
    const auto until = awaited_until_.find(replica.server);
    return until != awaited_until_.end() && leader_.Now() < until->second;
  };
  if (chunk.present() > 0 || chunk.Count(awaited) == 0 || chunk.copies_at_hand() <= 1) {
    return std::nullopt;
  }
  const absl::Duration hold =
      leader_.fleet.liveness.limits().interval * limits_.rebuild_hold_intervals;
  return Block(chunk.handle,
               absl::UnavailableError(
                   absl::StrCat("repair waits up to ", absl::FormatDuration(hold),
                                " for a disk to return; 'ballast repair all' starts it now")),
               absl::ZeroDuration());
}

RepairQueue::Verdict RepairLoop::Copy(const ChunkStatus& chunk, ChunkNeed need) {
  const ChunkHandle handle = chunk.handle;
  const CopyPurpose purpose = PurposeOf(need);
  const bool gathers = need == ChunkNeed::kGather;
  const CopyScheduler& copies = leader_.copies.scheduler;
  const absl::StatusOr<PlannedCopy> planned =
      PlanCopy(leader_.fleet.Servers(), copies.loads(BudgetOf(purpose)), copies.limits().slots,
               chunk, leader_.rng());
  // The scheduler would refuse a full chunk only later, and its damaged replicas would then stay.
  absl::Status offered =
      chunk.full ? absl::FailedPreconditionError("the chunk has the maximum number of replicas")
                 : planned.status();
  if (offered.ok()) {
    offered = leader_.copies.OfferNow(
        {handle, planned->target, planned->trim_from, purpose},
        life_.Guard([this, handle, gathers](const absl::StatusOr<CopyOutcome>& outcome) {
          FailingChunks& failures = gathers ? leader_.rebalance.failing_gathers() : failing_;
          const absl::Status status = outcome.ok() ? outcome->status : outcome.status();
          if (status.ok()) {
            blocked_.erase(handle);
            failures.OnSuccess(handle);
          } else {
            const absl::Duration pause = leader_.fleet.liveness.limits().interval;
            if (!gathers) Block(handle, status, pause);
            failures.OnFailure(handle, status, pause, leader_.Now());
          }
          queue_.Note({handle});
          repair_.Soon();
        }));
  }
  if (offered.ok()) {
    return RepairQueue::Verdict::kTaken;
  }
  if (ReasonOf(offered) == v1::REASON_OVERLOADED) return RepairQueue::Verdict::kBusy;
  if (gathers) return RepairQueue::Verdict::kBlocked;
  if (ReasonOf(offered) == v1::REASON_NO_SPACE) {
    // Deleted chunks hold up a drain too, and dropping them completes it.
    if (need == ChunkNeed::kDrain) {
      leader_.space.OnRepairBlocked(chunk.length_bytes);
    } else if (need != ChunkNeed::kUnbundle && need != ChunkNeed::kRelocate) {
      leader_.space.OnCopyBlocked(chunk);
    }
  }
  // No server can take it, but one with a damaged replica could if that were gone.
  const bool may_make_room = chunk.any_damaged() && chunk.counting() > 0 &&
                             chunk.counting() == chunk.present() && WhyNotRebalance().empty() &&
                             !leader_.fleet.replicas.HasChunksAbove(handle.shard());
  const RepairQueue::Verdict blocked = Block(handle, offered, absl::ZeroDuration());
  return may_make_room ? TrimDamaged(chunk, static_cast<uint32_t>(chunk.counting())) : blocked;
}

RepairQueue::Verdict RepairLoop::Block(ChunkHandle handle, const absl::Status& why,
                                       absl::Duration pause) {
  const size_t most = pause > absl::ZeroDuration() ? limits_.back_offs_max : limits_.reasons_max;
  if (blocked_.size() < most || blocked_.contains(handle)) {
    Blocked& blocked = blocked_[handle];
    blocked = {round_, std::string(why.message()), leader_.Now() + pause, {}};
    // Reports merge equal reasons, and a target's refusal has byte counts, which the log keeps.
    if (ReasonOf(why) == v1::REASON_NO_SPACE) blocked.why = "no eligible disk has enough space";
    if (const std::optional<ChunkStatus> chunk = leader_.fleet.FindSettledChunk(handle)) {
      for (const ReplicaStatus& replica : chunk->replicas) {
        if (replica.draining) blocked.draining.push_back(replica.server);
      }
    }
  }
  return RepairQueue::Verdict::kBlocked;
}

RepairQueue::Verdict RepairLoop::TrimDamaged(const ChunkStatus& chunk, uint32_t keep) {
  for (const ReplicaStatus& replica : chunk.replicas) {
    const std::optional<ReplicaFacts> held =
        replica.damaged ? leader_.fleet.replicas.HeldFacts(replica.server, chunk.handle)
                        : std::nullopt;
    // One that is whole and has other facts contradicts the metadata: people must look at that.
    if (held.has_value() && held->corrupt) {
      return Trim(chunk.handle, replica.server, keep);
    }
  }
  return RepairQueue::Verdict::kTaken;
}

// One replica too many, or a damaged one: trimmed once `keep` others are firm. Those that count and
// were not verified lately are verified first, so that what is kept is known to be sound.
RepairQueue::Verdict RepairLoop::Trim(ChunkHandle handle, ServerIndex victim, uint32_t keep) {
  const std::optional<ChunkStatus> chunk = leader_.fleet.FindChunk(handle);
  if (victim == ServerIndex(0) || !chunk.has_value() || leader_.copies.IsLoggingTrim(handle) ||
      chunk->Count([](const ReplicaStatus& r) { return r.trimmed; }) > 0) {  // one at a time
    return RepairQueue::Verdict::kTaken;
  }
  uint32_t firm = 0;
  bool verifying = false;
  for (const ReplicaStatus& replica : chunk->replicas) {
    if (replica.server == victim) {
      continue;
    }
    firm += replica.firm() ? 1 : 0;
    if (replica.counts && !replica.verified) {
      leader_.commands.Verify(replica.server, handle);
      verifying = true;
    }
  }
  if (firm < keep) {
    return verifying ? RepairQueue::Verdict::kBusy : RepairQueue::Verdict::kTaken;
  }
  if (trims_proposed_ >= limits_.trims_proposed_max) {
    return RepairQueue::Verdict::kBusy;
  }
  ++trims_proposed_;
  leader_.copies.ProposeTrim(handle, victim, keep, [this] { --trims_proposed_; });
  return RepairQueue::Verdict::kTaken;
}

// --- what holds it -------------------------------------------------------------------------------

std::string RepairLoop::WhyNotRebalance() const {
  return breaker_.open() ? "many servers are silent together" : WhyNotTrim();
}

bool RepairLoop::AwaitsDisks() const {
  return absl::c_any_of(awaited_until_,
                        [this](const auto& awaited) { return leader_.Now() < awaited.second; });
}

std::string RepairLoop::WhyNotTrim() const {
  return !counted_from_.has_value() || leader_.garbage.rounds() < *counted_from_
             ? "not all servers have reported yet"
             : "";
}

}  // namespace ballast::master
