// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/repair/copy_scheduler.h"

#include <functional>
#include <iterator>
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

enum class MemberTrim { kDelete, kWait, kRevoke };

// The trim of a member relies on its bundle as well as on the replica that it keeps. Damaged replicas
// and those on draining servers go regardless, since a rebuild or a drain may be waiting for that.
MemberTrim JudgeMemberTrim(const CopyView& view, const ChunkStatus& chunk, ServerIndex server) {
  if (!chunk.bundled() || !chunk.stripe->is_member() || view.HoldsCorrupt(server, chunk.handle) ||
      view.FindServer(server).draining) {
    return MemberTrim::kDelete;
  }
  if (chunk.unbundling()) {
    return chunk.present() < static_cast<int>(chunk.wanted_replicas) ? MemberTrim::kRevoke
                                                                     : MemberTrim::kDelete;
  }
  const int readable =
      chunk.stripe->Fragments([](const ReplicaStatus& r) { return r.counts && r.alive; });
  return readable < static_cast<int>(chunk.stripe->layout.profile.fragments())
             ? MemberTrim::kWait
             : MemberTrim::kDelete;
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
    if (Ending end = Examine(id, copies_.at(id), view, now, effects))
      Finish(id, *std::move(end), now, effects);
  }
  BeginSome(view, now, effects);
}

CopyScheduler::Ending CopyScheduler::Examine(CopyId id, Copy& copy, const CopyView& view,
                                             SteadyTime now, CopyEffects& effects) {
  if (copy.state == State::kOrdered) return ExamineOrdered(id, copy, view, now, effects);
  if (copy.state == State::kReporting) return ExamineReporting(id, copy, view, now, effects);
  if (copy.state != State::kLogging || !copy.result.has_value()) return std::nullopt;
  if (ReasonOf(*copy.result) == v1::REASON_OVERLOADED) {
    copy.result.reset();
    copy.state = State::kReporting;  // `since` stays, so that its timeout comes
    return std::nullopt;
  }
  return copy.result->ok() && !view.FindChunk(copy.task.handle).has_value() ? ChunkNotFound()
                                                                            : *copy.result;
}

CopyScheduler::Ending CopyScheduler::ExamineOrdered(CopyId id, Copy& copy, const CopyView& view,
                                                    SteadyTime now, CopyEffects& effects) {
  const std::optional<ChunkStatus> chunk = view.FindChunk(copy.task.handle);
  if (!chunk.has_value()) return ChunkNotFound();
  const ServerStanding target = view.FindServer(copy.task.target);
  if (copy.result.has_value()) {
    const absl::Status result = *std::exchange(copy.result, std::nullopt);
    if (!result.ok()) return FailureOf(result);
    copy.state = State::kReporting;
    copy.since = now;
    copy.heartbeat_count = target.heartbeat_count;
    return ExamineReporting(id, copy, view, now, effects);
  }
  if (target.gone() || target.holder != copy.holder) {
    return Failed(target.gone() ? "the target is gone" : "the target was restarted");
  }
  const SourceList sources = SourcesOf(copy, *chunk);
  if (sources.empty()) return NoSource();
  if (!view.IsUnderWay(copy.task.target, CommandKind::kReplicate, copy.task.handle)) {
    if (copy.ordered.size() >= static_cast<size_t>(limits_.orders_max)) {
      return Failed("the target does not respond");
    }
    CountFor(copy, sources.front(), chunk->length_bytes);
    effects.replicates.push_back({id, copy.task, chunk->length_bytes, chunk->crc32c, sources,
                                  copy.share_ppm, /*is_first=*/false, chunk->rebuildable()});
  }
  return std::nullopt;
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

CopyScheduler::Ending CopyScheduler::ExamineReporting(CopyId id, Copy& copy, const CopyView& view,
                                                      SteadyTime now, CopyEffects& effects) {
  const std::optional<ChunkStatus> chunk = view.FindChunk(copy.task.handle);
  if (!chunk.has_value()) return ChunkNotFound();
  const bool is_move = copy.task.trim_from != ServerIndex(0);
  absl::Status verdict = JudgeTarget(copy, *chunk, view, now, effects);
  if (verdict.ok() && is_move) {
    verdict = JudgeTrim(copy, *chunk, view, effects);
  }
  if (MustWait(verdict)) {
    if (now - copy.since < limits_.report_timeout) return std::nullopt;
    return Failed(absl::StrCat("timed out waiting for ", verdict.message()));
  }
  if (!verdict.ok()) return verdict;
  CopyEffects::Log log{
      id, copy.task.handle, copy.task.target, ServerIndex(0), copy.task.trim_from, copy.keep};
  const int logged = chunk->Count(
      [&](const ReplicaStatus& r) { return r.logged && r.server != copy.task.target; });
  if (is_move && logged >= static_cast<int>(kReplicasMax)) {
    log.drop = copy.task.trim_from;  // the trim names it anyhow
  }
  copy.state = State::kLogging;
  effects.logs.push_back(log);
  return std::nullopt;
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

void TrimPlanner::Note(ChunkHandle handle) {
  shards_.insert(handle.shard());
  noted_.insert(handle);
}

void TrimPlanner::NoteShard(ShardId shard) {
  shards_.insert(shard);
  const auto of_shard = [shard](const auto& entry) { return entry.first.first.shard() == shard; };
  erase_if(progress_, of_shard);
  erase_if(checks_, of_shard);
}

void TrimPlanner::OnChecked(ServerIndex server, ChunkHandle handle, uint64_t command_id) {
  const auto trim = progress_.lower_bound({handle, ServerIndex(0)});
  if (trim != progress_.end() && trim->first.first == handle) {
    uint64_t& check = checks_[{handle, server}];
    check = std::max(check, command_id);
    if (IsOverdue(trim->second)) noted_.insert(handle);
  }
}

void TrimPlanner::OnDeleted(ServerIndex server, ChunkHandle handle) {
  const auto trim = progress_.find({handle, server});
  if (trim != progress_.end()) {
    trim->second.done = true;
  }
}

void TrimPlanner::OnSessionEnded(ServerIndex server) {
  erase_if(checks_, [&](const auto& check) { return check.first.second == server; });
  for (auto& [key, progress] : progress_) {
    progress.done = progress.done && key.second != server;
  }
}

uint64_t TrimPlanner::CheckOf(ChunkHandle handle, ServerIndex server) const {
  const auto it = checks_.find({handle, server});
  return it == checks_.end() ? 0 : it->second;
}

TrimPlanner::Others TrimPlanner::Judge(const ChunkStatus& chunk, Key key,
                                       const Progress& progress) const {
  Others others;
  for (const ReplicaStatus& replica : chunk.replicas) {
    if (replica.server == key.second) {
      continue;
    }
    others.possible += replica.counts || replica.expected ? 1 : 0;
    if (replica.counts && replica.current && replica.alive) {
      const uint64_t check = CheckOf(key.first, replica.server);
      others.checked += check > progress.seen ? 1 : 0;
      others.read += check > progress.stale() ? 1 : 0;
      others.fresh += check > std::max(progress.stale(), last_old_command_) ? 1 : 0;
    }
  }
  return others;
}

void TrimPlanner::VerifyOthers(const ChunkStatus& chunk, Key key, uint64_t since, bool urgent,
                               Emit emit) const {
  for (const ReplicaStatus& replica : chunk.replicas) {
    if (replica.server != key.second && replica.counts && replica.alive &&
        CheckOf(key.first, replica.server) <= since) {
      emit({TrimStep::Kind::kVerify, key.first, replica.server, 0, urgent});
    }
  }
}

void TrimPlanner::Examine(const CopyView& view, Key key, uint32_t keep, Emit emit) {
  using Kind = TrimStep::Kind;
  const auto [handle, server] = key;
  Progress& progress = progress_.try_emplace(key, Progress{view.LastCommand()}).first->second;
  const std::optional<ChunkStatus> chunk = view.FindChunk(handle);
  if (chunk.has_value() && view.FindServer(server).removed) {
    emit({Kind::kFinish, handle, server});
    return;
  }
  if (!chunk.has_value() || !view.IsListComplete(server, handle.shard())) {
    progress.waited = view.LastCommand();
    return;
  }
  const std::optional<uint32_t> held = view.HeldBytes(server, handle);
  if (!held.has_value()) {
    // With more holders than a record can name, one may be held and not seen. A delete may be queued
    // behind a rebuild that has removed the damaged fragment, and would then remove the new one.
    if ((!chunk->full || chunk->Find(server) != nullptr) &&
        !view.IsUnderWay(server, CommandKind::kDelete, handle)) {
      emit({Kind::kFinish, handle, server});
    }
    return;
  }
  if (view.FindServer(server).gone()) {
    progress.waited = view.LastCommand();
    return;
  }
  if (progress.kept) {
    emit({Kind::kRevoke, handle, server});
    return;
  }
  if (view.IsUnderWay(server, CommandKind::kKeep, handle)) {
    return;
  }
  const uint32_t needed = keep == 0 ? chunk->wanted_replicas : keep;
  const Others others = Judge(*chunk, key, progress);
  if (progress.deleted != 0 && others.checked < needed) {
    emit({Kind::kKeep, handle, server});  // what it relied on holds no longer
  } else if (progress.done || view.IsUnderWay(server, CommandKind::kDelete, handle)) {
    return;
  } else if (const MemberTrim verdict = JudgeMemberTrim(view, *chunk, server);
             verdict == MemberTrim::kWait && others.possible >= needed) {
    progress.waited = view.LastCommand();
  } else if (others.fresh >= needed) {
    if (verdict == MemberTrim::kRevoke) emit({Kind::kKeep, handle, server});
    if (verdict != MemberTrim::kDelete) return;
    const uint64_t given = emit({Kind::kDelete, handle, server, *held});
    progress.deleted = given != 0 ? given : progress.deleted;
  } else if (others.possible >= needed) {
    const uint64_t since =
        std::max(progress.stale(), others.read >= needed ? last_old_command_ : 0);
    VerifyOthers(*chunk, key, since, IsOverdue(progress) && others.fresh > 0, emit);
  } else if (view.IsSettled(handle.shard())) {
    emit({Kind::kKeep, handle, server});
  }
}

void TrimPlanner::Tidy(ChunkHandle handle, const TrimSet* trims) {
  const Key first(handle, ServerIndex(0));
  for (auto it = progress_.lower_bound(first);
       it != progress_.end() && it->first.first == handle;) {
    const bool over = trims == nullptr || !trims->Contains(handle.sequence(), it->first.second);
    it = over ? progress_.erase(it) : std::next(it);
  }
  const auto left = progress_.lower_bound(first);
  if (left == progress_.end() || left->first.first != handle) {
    auto last = checks_.lower_bound(first);
    while (last != checks_.end() && last->first.first == handle) {
      last = checks_.erase(last);
    }
  }
}

void TrimPlanner::ExamineNoted(const CopyView& view, const ChunkCatalog& catalog,
                               size_t examine_max, Emit emit) {
  while (!noted_.empty() && examine_max-- > 0) {
    const ChunkHandle handle = *noted_.begin();
    noted_.erase(noted_.begin());
    const TrimSet* const trims = catalog.trims(handle.shard());
    Tidy(handle, trims);
    if (trims != nullptr) {
      trims->ForEachFrom({handle.sequence(), ServerIndex(0)},
                         [&](uint64_t sequence, ServerIndex server, uint32_t keep) {
                           if (sequence != handle.sequence()) return false;
                           Examine(view, {handle, server}, keep, emit);
                           return true;
                         });
    }
  }
}

void TrimPlanner::Step(const CopyView& view, const ChunkCatalog& catalog, size_t examine_max,
                       Emit emit) {
  last_old_command_ = view.LastOldCommand();
  ExamineNoted(view, catalog, examine_max, emit);
  size_t examined = 0;
  auto shard = shards_.lower_bound(next_.first.shard());
  TrimSet::Key from = shard != shards_.end() && *shard == next_.first.shard()
                          ? TrimSet::Key(next_.first.sequence(), next_.second)
                          : TrimSet::Key();
  while (shard != shards_.end()) {
    const TrimSet* const trims = catalog.trims(*shard);
    if (trims == nullptr || trims->empty()) {
      shard = shards_.erase(shard);
      from = {};
      continue;
    }
    bool more = false;
    trims->ForEachFrom(from, [&](uint64_t sequence, ServerIndex server, uint32_t keep) {
      if (examined == examine_max) {
        next_ = {ChunkHandle(*shard, sequence), server};
        more = true;
        return false;
      }
      ++examined;
      Examine(view, {ChunkHandle(*shard, sequence), server}, keep, emit);
      return true;
    });
    if (more) {
      return;
    }
    ++shard;
    from = {};
  }
  next_ = Key();
}

}  // namespace ballast::master
