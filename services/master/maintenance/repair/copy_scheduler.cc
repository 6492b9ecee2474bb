// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/repair/copy_scheduler.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "services/master/metadata/results.h"

namespace ballast::master {
namespace {

constexpr uint64_t kAbsentHeartbeats = 2;
// Copies to one server that together use its rate up: one sends while the other is made durable.
constexpr size_t kLanesPerReceiver = 2;

absl::Status Failed(absl::string_view why) { return MakeError(v1::REASON_COPY_FAILED, why); }
absl::Status ChunkNotFound() {
  return MakeError(v1::REASON_CHUNK_NOT_FOUND, "this group has no such chunk");
}
absl::Status NoSource() { return Failed("no replica is left to copy from"); }
absl::Status Overloaded(absl::string_view why) {
  return RetryError(v1::REASON_OVERLOADED, why, 1000);
}
// Not an outcome: the task waits.
absl::Status Wait(absl::string_view for_what) {
  return NotReadyError(for_what, absl::ZeroDuration());
}
bool MustWait(const absl::Status& status) { return ReasonOf(status) == v1::REASON_NOT_READY; }

bool ReplacesDamaged(const ChunkStatus& chunk, ServerIndex target) {
  const ReplicaStatus* const there = chunk.Find(target);
  return there != nullptr && there->damaged && chunk.rebuildable();
}

// What the task fails with when its target could not do what it was told.
absl::Status FailureOf(const absl::Status& result) {
  const v1::Reason reason = ReasonOf(result);
  const std::string text = absl::StrCat("the target: ", result.message());
  if (reason == v1::REASON_NO_SPACE) {
    return MakeError(reason, text);
  }
  return reason == v1::REASON_CHUNK_EXISTS ? MakeError(v1::REASON_REPLICA_EXISTS, text)
                                           : Failed(text);
}

}  // namespace

// --- what is offered -----------------------------------------------------------------------------

void CopyScheduler::SetRate(CopyBudget budget, uint64_t bytes_per_second, size_t receivers,
                            SteadyTime now) {
  const size_t lanes = std::min<size_t>(receivers * kLanesPerReceiver, CopyLanes::kLanesMax);
  budgets_[static_cast<size_t>(budget)].lanes.Set(bytes_per_second, static_cast<uint32_t>(lanes),
                                                  now);
}

void CopyScheduler::CountFor(Copy& copy, ServerIndex source, uint32_t length_bytes) {
  CopyLoads& loads = BudgetFor(copy).loads;
  if (copy.source != ServerIndex(0)) {
    loads.End(copy.task.target, copy.source, copy.length_bytes);
  }
  copy.source = source;
  copy.length_bytes = length_bytes;
  if (source != ServerIndex(0)) {
    loads.Begin(copy.task.target, source, length_bytes);
  }
}

SourceList CopyScheduler::SourcesOf(const Copy& copy, const ChunkStatus& chunk) {
  SourceList sources = RankSources(chunk, copy.task.target, BudgetFor(copy).loads, limits_.slots);
  // It stays with whom it began.
  const auto own = std::find(sources.begin(), sources.end(), copy.source);
  if (own != sources.end()) {
    std::rotate(sources.begin(), own, own + 1);
  }
  return sources;
}

absl::Status CopyScheduler::CheckSlots(const Copy& copy, const ChunkStatus& chunk,
                                       const SourceList& sources) {
  const CopyLoads& loads = BudgetFor(copy).loads;
  size_t begun = 0;
  for (const Budget& budget : budgets_) {
    begun += budget.loads.under_way();
  }
  if (begun >= limits_.under_way_max) {
    return Overloaded("the limit of concurrent copies is reached");
  }
  const CopySlots slots = limits_.slots.For(chunk);
  if (!slots.MayReceive(loads.Of(copy.task.target), chunk.length_bytes)) {
    return Overloaded("the target is busy with copies");
  }
  return slots.MaySend(loads.Of(sources.front()))
             ? absl::OkStatus()
             : Overloaded("every server that has it is busy with copies");
}

absl::StatusOr<CopyId> CopyScheduler::Offer(const CopyTask& task, SteadyTime now) {
  if (copies_.size() - under_way_.size() >= limits_.waiting_max) {
    return Overloaded("too many copies are queued");
  }
  const CopyId id = ++last_id_;
  Copy& copy = copies_[id];
  copy.task = task;
  copy.since = now;
  std::deque<CopyId>& same_chunk = by_chunk_[task.handle];
  same_chunk.push_back(id);
  if (same_chunk.size() == 1) {
    first_waiting_.insert(id);
  }
  return id;
}

absl::StatusOr<CopyId> CopyScheduler::OfferNow(const CopyTask& task, const CopyView& view,
                                               SteadyTime now) {
  const std::optional<ChunkStatus> chunk = view.FindChunk(task.handle);
  if (!chunk.has_value()) {
    return ChunkNotFound();
  }
  Copy trial;
  trial.task = task;
  const SourceList sources = SourcesOf(trial, *chunk);
  if (sources.empty()) {
    return NoSource();
  }
  RETURN_IF_ERROR(CheckSlots(trial, *chunk, sources));
  const std::optional<uint32_t> share = BudgetFor(trial).lanes.TryBegin(
      uint64_t{chunk->length_bytes} *
          (chunk->rebuildable() ? chunk->stripe->layout.profile.data : 1),
      now);
  if (!share.has_value()) {
    return Overloaded("the cluster-wide rate limit is reached");
  }
  ASSIGN_OR_RETURN(const CopyId id, Offer(task, now));
  Copy& copy = copies_.at(id);
  copy.share_ppm = *share;
  CountFor(copy, sources.front(), chunk->length_bytes);
  return id;
}

// --- events --------------------------------------------------------------------------------------

void CopyScheduler::OnOrdered(CopyId id, uint64_t command_id) {
  const auto it = copies_.find(id);
  if (it == copies_.end() || it->second.state != State::kOrdered) {
    return;
  }
  it->second.ordered.push_back(command_id);
  by_command_[command_id] = id;
}

void CopyScheduler::OnResult(ServerIndex server, uint64_t command_id, const absl::Status& status,
                             uint64_t bytes) {
  const auto found = by_command_.find(command_id);
  if (found == by_command_.end()) {
    return;
  }
  Copy& copy = copies_.at(found->second);
  if (copy.task.target != server || copy.state != State::kOrdered || copy.result.has_value()) {
    return;  // another server's claim, or the result of a command that was doubled
  }
  copy.result = status;
  copy.bytes = std::max(copy.bytes, bytes);
}

void CopyScheduler::OnLogged(CopyId id, const absl::Status& status) {
  const auto it = copies_.find(id);
  if (it != copies_.end() && it->second.state == State::kLogging) {
    it->second.result = status;
  }
}

// --- steps ---------------------------------------------------------------------------------------

void CopyScheduler::Step(const CopyView& view, SteadyTime now, CopyEffects& effects) {
  const std::vector<CopyId> under_way(under_way_.begin(), under_way_.end());
  for (CopyId id : under_way) {
    Examine(id, copies_.at(id), view, now, effects);
  }
  BeginSome(view, now, effects);
}

void CopyScheduler::Examine(CopyId id, Copy& copy, const CopyView& view, SteadyTime now,
                            CopyEffects& effects) {
  switch (copy.state) {
    case State::kWaiting:
      return;
    case State::kOrdered:
      ExamineOrdered(id, copy, view, now, effects);
      return;
    case State::kReporting:
      ExamineReporting(id, copy, view, now, effects);
      return;
    case State::kLogging:
      if (!copy.result.has_value()) {
        return;
      }
      if (ReasonOf(*copy.result) == v1::REASON_OVERLOADED) {
        copy.result.reset();
        copy.state = State::kReporting;  // `since` stays, so that its timeout comes
        return;
      }
      Finish(id,
             copy.result->ok() && !view.FindChunk(copy.task.handle).has_value() ? ChunkNotFound()
                                                                                : *copy.result,
             now, effects);
      return;
  }
}

void CopyScheduler::ExamineOrdered(CopyId id, Copy& copy, const CopyView& view, SteadyTime now,
                                   CopyEffects& effects) {
  const std::optional<ChunkStatus> chunk = view.FindChunk(copy.task.handle);
  if (!chunk.has_value()) {
    Finish(id, ChunkNotFound(), now, effects);
    return;
  }
  const ServerStanding target = view.FindServer(copy.task.target);
  if (copy.result.has_value()) {
    const absl::Status result = *std::exchange(copy.result, std::nullopt);
    if (!result.ok()) {
      Finish(id, FailureOf(result), now, effects);
      return;
    }
    copy.state = State::kReporting;
    copy.since = now;
    copy.heartbeat_count = target.heartbeat_count;
    ExamineReporting(id, copy, view, now, effects);
    return;
  }
  if (target.gone() || target.holder != copy.holder) {
    Finish(id, Failed(target.gone() ? "the target is gone" : "the target was restarted"), now,
           effects);
    return;
  }
  const SourceList sources = SourcesOf(copy, *chunk);
  if (sources.empty()) {
    Finish(id, NoSource(), now, effects);
  } else if (!view.IsUnderWay(copy.task.target, CommandKind::kReplicate, copy.task.handle)) {
    if (copy.ordered.size() >= static_cast<size_t>(limits_.orders_max)) {
      Finish(id, Failed("the target does not respond"), now, effects);
    } else {
      CountFor(copy, sources.front(), chunk->length_bytes);
      effects.replicates.push_back({id, copy.task, chunk->length_bytes, chunk->crc32c, sources,
                                    copy.share_ppm, /*is_first=*/false, chunk->rebuildable()});
    }
  }
}

// --- reporting -----------------------------------------------------------------------------------

absl::Status CopyScheduler::JudgeTarget(const Copy& copy, const ChunkStatus& chunk,
                                        const CopyView& view, SteadyTime now,
                                        CopyEffects& effects) const {
  const ServerStanding target = view.FindServer(copy.task.target);
  if (target.gone()) {
    return Failed("the target is gone");
  }
  if (!view.IsListComplete(copy.task.target, copy.task.handle.shard())) {
    return Wait("the target's list");
  }
  const ReplicaStatus* const replica = chunk.Find(copy.task.target);
  if (replica != nullptr && replica->damaged && !copy.replaces_damaged) {
    return Failed("the target reports the new replica corrupt");
  }
  if (replica == nullptr || !replica->counts) {
    // Reported a moment after its result, or lost. The same rule as for logged locations.
    const bool absent = now - copy.since >= limits_.absence_timeout &&
                        target.heartbeat_count >= copy.heartbeat_count + kAbsentHeartbeats;
    return absent ? Failed("the target does not report the new replica") : Wait("its report");
  }
  if (!replica->verified) {
    effects.verifies.push_back({copy.task.target, copy.task.handle});
    return Wait("its verification");
  }
  return absl::OkStatus();
}

absl::Status CopyScheduler::JudgeTrim(const Copy& copy, const ChunkStatus& chunk,
                                      const CopyView& view, CopyEffects& effects) const {
  const ServerIndex from = copy.task.trim_from;
  const ReplicaStatus* const own = chunk.Find(from);
  if (own == nullptr || !own->counts) {
    return Failed("the source's replica is gone");
  }
  const auto other = [from](const ReplicaStatus& r) { return r.server != from; };
  const int keep = static_cast<int>(copy.keep);
  if (chunk.Count([&](const ReplicaStatus& r) { return other(r) && r.present(); }) < keep) {
    return Failed("another replica was lost meanwhile, so the source's is kept");
  }
  if (!view.IsListComplete(from, copy.task.handle.shard())) {
    return Wait("the source's list");
  }
  if (chunk.Count([&](const ReplicaStatus& r) { return other(r) && r.firm(); }) >= keep) {
    return absl::OkStatus();
  }
  for (const ReplicaStatus& replica : chunk.replicas) {
    if (other(replica) && replica.counts && !replica.verified) {
      effects.verifies.push_back({replica.server, copy.task.handle});
    }
  }
  return Wait("the verification of others");
}

void CopyScheduler::ExamineReporting(CopyId id, Copy& copy, const CopyView& view, SteadyTime now,
                                     CopyEffects& effects) {
  const std::optional<ChunkStatus> chunk = view.FindChunk(copy.task.handle);
  if (!chunk.has_value()) {
    Finish(id, ChunkNotFound(), now, effects);
    return;
  }
  const bool is_move = copy.task.trim_from != ServerIndex(0);
  absl::Status verdict = JudgeTarget(copy, *chunk, view, now, effects);
  if (verdict.ok() && is_move) {
    verdict = JudgeTrim(copy, *chunk, view, effects);
  }
  if (MustWait(verdict)) {
    if (now - copy.since >= limits_.report_timeout) {
      Finish(id, Failed(absl::StrCat("timed out waiting for ", verdict.message())), now, effects);
    }
    return;
  }
  if (!verdict.ok()) {
    Finish(id, std::move(verdict), now, effects);
    return;
  }
  CopyEffects::Log log{
      id, copy.task.handle, copy.task.target, ServerIndex(0), copy.task.trim_from, copy.keep};
  const int logged = chunk->Count(
      [&](const ReplicaStatus& r) { return r.logged && r.server != copy.task.target; });
  if (is_move && logged >= static_cast<int>(kReplicasMax)) {
    log.drop = copy.task.trim_from;  // the trim names it anyhow
  }
  copy.state = State::kLogging;
  effects.logs.push_back(log);
}

// --- waiting -------------------------------------------------------------------------------------

bool CopyScheduler::IsSiblingUnderWay(const StripeStatus& stripe) const {
  if (stripe.unbundling()) return false;
  for (uint32_t i = 0; i < stripe.layout.profile.fragments(); ++i) {
    const auto tasks = by_chunk_.find(stripe.HandleOf(i));
    if (i != stripe.index && tasks != by_chunk_.end() && HasBegun(tasks->second.front()))
      return true;
  }
  return false;
}

absl::Status CopyScheduler::JudgeStart(const Copy& copy, const CopyView& view,
                                       const Granted& granted) const {
  const CopyTask& task = copy.task;
  const std::optional<ChunkStatus> chunk = view.FindChunk(task.handle);
  if (!chunk.has_value()) {
    return ChunkNotFound();
  }
  const ServerStanding target = view.FindServer(task.target);
  if (target.gone() || target.liveness == LivenessState::kSuspect) {
    return MakeError(v1::REASON_UNKNOWN_SERVER, "the target is not alive");
  }
  if (target.loading) {
    return Wait("the target is still loading");
  }
  const ShardId shard = task.handle.shard();
  if (target.liveness == LivenessState::kUnknown || !view.IsSettled(shard) ||
      !view.IsListComplete(task.target, shard)) {
    return Wait("this leader has not heard from all chunk servers yet");
  }
  const ReplicaStatus* const own = chunk->Find(task.trim_from);
  if (task.trim_from != ServerIndex(0) && (own == nullptr || !own->counts)) {
    return MakeError(v1::REASON_REPLICA_NOT_FOUND, "the source has no usable replica");
  }
  const ReplicaStatus* const there = chunk->Find(task.target);
  const bool holds =
      view.HeldBytes(task.target, task.handle).has_value() || (there != nullptr && there->logged);
  if ((holds && !ReplacesDamaged(*chunk, task.target)) ||
      view.IsTrimmed(task.target, task.handle) ||
      view.IsUnderWay(task.target, CommandKind::kReplicate, task.handle) ||
      view.IsUnderWay(task.target, CommandKind::kDelete, task.handle)) {
    return MakeError(v1::REASON_REPLICA_EXISTS,
                     "the target holds, receives or is deleting the chunk");
  }
  if (chunk->stripe.has_value()) {
    if (chunk->stripe->HasSiblingOn(task.target)) {
      return MakeError(v1::REASON_REPLICA_EXISTS,
                       "the target holds another fragment of the stripe");
    }
    if (IsSiblingUnderWay(*chunk->stripe)) {
      return Wait("another fragment of the stripe is being copied");
    }
  }
  if (task.purpose == CopyPurpose::kRequested &&
      !view.KeepsSpread(task.handle, task.trim_from, task.target)) {
    return MakeError(v1::REASON_UNSAFE_CHANGE,
                     "the target's machine or zone already holds its share of the chunk");
  }
  if (!target.takes_replicas) {
    return MakeError(v1::REASON_NO_SPACE, "the target does not accept new replicas");
  }
  const auto taken = granted.find(task.target);
  if (target.free_bytes < chunk->length_bytes + (taken == granted.end() ? 0 : taken->second)) {
    return MakeError(v1::REASON_NO_SPACE, "the target has no space for the chunk");
  }
  return chunk->full ? Failed("the chunk has the maximum number of replicas") : absl::OkStatus();
}

void CopyScheduler::TryBegin(CopyId id, Copy& copy, const CopyView& view, SteadyTime now,
                             Granted& granted, CopyEffects& effects) {
  absl::Status verdict = JudgeStart(copy, view, granted);
  if (MustWait(verdict) && now - copy.since < limits_.start_timeout) {
    return;
  }
  if (!verdict.ok()) {
    Finish(id, std::move(verdict), now, effects);
    return;
  }
  const ChunkStatus chunk = *view.FindChunk(copy.task.handle);
  const SourceList sources = SourcesOf(copy, chunk);
  if (sources.empty()) {
    Finish(id, NoSource(), now, effects);
    return;
  }
  if (copy.source == ServerIndex(0) && !CheckSlots(copy, chunk, sources).ok()) {
    return;
  }
  CountFor(copy, sources.front(), chunk.length_bytes);
  copy.keep = std::min(chunk.wanted_replicas, static_cast<uint32_t>(chunk.present()));
  copy.replaces_damaged = ReplacesDamaged(chunk, copy.task.target);
  copy.state = State::kOrdered;
  copy.since = now;
  copy.holder = view.FindServer(copy.task.target).holder;
  granted[copy.task.target] += chunk.length_bytes;
  under_way_.insert(id);
  first_waiting_.erase(id);
  effects.replicates.push_back({id, copy.task, chunk.length_bytes, chunk.crc32c, sources,
                                copy.share_ppm, /*is_first=*/true, chunk.rebuildable()});
}

void CopyScheduler::BeginSome(const CopyView& view, SteadyTime now, CopyEffects& effects) {
  // Round and round, so that tasks that cannot begin do not hide those behind them.
  std::vector<CopyId> examined;
  const auto take = [&](auto from, auto to) {
    while (from != to && examined.size() < limits_.examined_max) {
      examined.push_back(*from++);
    }
    return from;
  };
  const auto middle = first_waiting_.lower_bound(next_waiting_);
  auto next = take(middle, first_waiting_.end());
  if (next == first_waiting_.end()) {
    next = take(first_waiting_.begin(), middle);
  }
  next_waiting_ = next == first_waiting_.end() ? 0 : *next;
  Granted granted;
  for (CopyId id : examined) {
    TryBegin(id, copies_.at(id), view, now, granted, effects);
  }
}

void CopyScheduler::Finish(CopyId id, absl::Status status, SteadyTime now, CopyEffects& effects) {
  const auto it = copies_.find(id);
  CHECK(it != copies_.end());
  Copy& copy = it->second;
  CountFor(copy, ServerIndex(0), 0);
  under_way_.erase(id);
  first_waiting_.erase(id);
  for (uint64_t command : copy.ordered) {
    by_command_.erase(command);
  }
  const auto same_chunk = by_chunk_.find(copy.task.handle);
  CHECK_EQ(same_chunk->second.front(), id);
  same_chunk->second.pop_front();
  if (same_chunk->second.empty()) {
    by_chunk_.erase(same_chunk);
  } else {
    first_waiting_.insert(same_chunk->second.front());
  }
  history_.Add({now, copy.task, status, copy.bytes});
  effects.finished.push_back({id, copy.task, {std::move(status), copy.bytes}});
  copies_.erase(it);
}

void CopyLanes::Set(uint64_t bytes_per_second, uint32_t lanes, SteadyTime now) {
  lanes = std::clamp(lanes, 1u, kLanesMax);
  const uint64_t before = std::exchange(bytes_per_second_, bytes_per_second);
  if (before != bytes_per_second) {
    const double longer =
        limited() ? static_cast<double>(before) / static_cast<double>(bytes_per_second) : 0;
    for (SteadyTime& until : busy_until_) {
      until = std::max(until, now);
      until = now + (until - now) * longer;
    }
  }
  // With fewer lanes than before, the busiest stay: their copies still run.
  std::sort(busy_until_.begin(), busy_until_.end(), std::greater<>());
  busy_until_.resize(lanes);
}

std::optional<uint32_t> CopyLanes::TryBegin(uint64_t bytes, SteadyTime now) {
  const auto lanes = static_cast<uint32_t>(busy_until_.size());
  const uint32_t share = 1'000'000 / lanes;
  if (!limited()) {
    return share;
  }
  const auto free = std::min_element(busy_until_.begin(), busy_until_.end());
  if (*free > now) {
    return std::nullopt;
  }
  const double rate = static_cast<double>(bytes_per_second_) / lanes;
  const absl::Duration duration = absl::Seconds(static_cast<double>(bytes) / rate);
  *free =
      duration <= kShort ? std::max(*free, now - kCatchUp) + duration : now + duration + kMargin;
  return share;
}

std::optional<SteadyTime> CopyLanes::NextFree(SteadyTime now) const {
  const SteadyTime free = *std::min_element(busy_until_.begin(), busy_until_.end());
  return !limited() || free <= now ? std::nullopt : std::optional<SteadyTime>(free);
}

}  // namespace ballast::master
