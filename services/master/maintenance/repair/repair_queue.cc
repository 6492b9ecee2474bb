// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/repair/repair_queue.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "common/base/printable.h"

namespace ballast::master {
namespace {

constexpr size_t kNotedMax = 65536;

constexpr int kRepeatedFailures = 3;
constexpr int kCountedFailuresMax = 32;
constexpr int64_t kPauseFactorOfFew = 12;
constexpr absl::Duration kChunkPauseMax = absl::Hours(1);
constexpr absl::Duration kStuckAfter = absl::Minutes(2);
constexpr int kPrunedPerStep = 256;
constexpr size_t kStuckErrorBytesMax = 300;

size_t Index(NeedClass need) { return static_cast<size_t>(need); }

}  // namespace

std::optional<NeedClass> ClassOf(const Assessment& assessment) {
  switch (assessment.need) {
    case ChunkNeed::kNone:
    case ChunkNeed::kLost:
      return std::nullopt;
    case ChunkNeed::kCopy:
      return assessment.urgency <= 1   ? NeedClass::kOneLeft
             : assessment.urgency == 2 ? NeedClass::kTwoLeft
                                       : NeedClass::kMoreLeft;
    case ChunkNeed::kDrain:
    case ChunkNeed::kLeave:
    case ChunkNeed::kUnbundle:
      return NeedClass::kDrain;
    case ChunkNeed::kSpread:
      return NeedClass::kSpread;
    case ChunkNeed::kRelocate:
      return NeedClass::kRelocate;
    case ChunkNeed::kGather:
      return NeedClass::kGather;
    case ChunkNeed::kTrim:
      return NeedClass::kSurplus;
    case ChunkNeed::kDamaged:
      return NeedClass::kDamaged;
  }
  return std::nullopt;
}

void RepairQueue::BeginRound() {
  if (fresh_ && !walk_.at_start()) {
    again_ = true;
    return;
  }
  fresh_ = true;
  walk_.Restart();
  counting_ = {};
}

void RepairQueue::Note(absl::Span<const ChunkHandle> handles) {
  for (const ChunkHandle handle : handles) {
    if (noted_.size() >= kNotedMax) {
      return;
    }
    noted_.insert(handle);
  }
}

void RepairQueue::Set(ChunkHandle handle, NeedClass need) {
  const auto known = class_of_.find(handle);
  if (known != class_of_.end()) {
    if (known->second == need) {
      return;
    }
    Forget(handle);
  }
  if (needs_[Index(need)].size() < kNeedsMax) {
    needs_[Index(need)].insert(handle);
    class_of_.emplace(handle, need);
  }
}

void RepairQueue::Forget(ChunkHandle handle) {
  const auto known = class_of_.find(handle);
  if (known != class_of_.end()) {
    needs_[Index(known->second)].erase(handle);
    class_of_.erase(known);
  }
}

void RepairQueue::Look(const ChunkWorld& world, const ShardReports& reports, ChunkHandle handle,
                       const ChunkRecord& record, bool count) {
  const ChunkStatus chunk = StatusOfChunk(world.view, reports, handle, record);
  const Assessment assessment = Assess(world.view, chunk);
  const std::optional<NeedClass> need = ClassOf(assessment);
  if (need.has_value()) {
    Set(handle, *need);
  } else {
    Forget(handle);
  }
  if (!count) {
    return;
  }
  ++counting_.chunks;
  const bool is_interrupted =
      (assessment.need == ChunkNeed::kLost || assessment.need == ChunkNeed::kCopy) &&
      world.catalog.IsOfInterruptedWrite(handle);
  if (assessment.need == ChunkNeed::kLost) {
    ++(chunk.IsExpendable(world.view) ? counting_.expendable_lost
       : is_interrupted               ? counting_.interrupted_lost
                                      : counting_.lost);
  }
  counting_.displaced_bytes[ClassNumber(chunk.storage_class)] +=
      uint64_t{chunk.length_bytes} * chunk.CountDisplaced(world.view);
  for (const ReplicaStatus& replica : chunk.replicas) {
    if (replica.draining) {
      Counts::Left& left = counting_.draining[replica.server];
      ++left.chunks;
      left.bytes += chunk.length_bytes;
    } else if (replica.damaged && world.view.at(static_cast<size_t>(replica.position)).draining) {
      ++counting_.draining[replica.server].damaged;
    } else if (replica.trimmed && replica.position >= 0 &&
               world.view.at(static_cast<size_t>(replica.position)).draining) {
      counting_.draining[replica.server].trimmed_bytes += chunk.length_bytes;
    }
  }
  if (!need.has_value() || is_interrupted) {
    return;
  }
  ++counting_.needs[Index(*need)];
  if (assessment.need == ChunkNeed::kCopy) {
    const int missing = static_cast<int>(chunk.wanted_replicas) - chunk.present();
    counting_.bytes_short +=
        uint64_t{chunk.length_bytes} * static_cast<uint32_t>(std::max(missing, 1));
  }
}

size_t RepairQueue::Step(const ChunkWorld& world, size_t examine_max) {
  size_t looked = 0;
  while (!noted_.empty() && looked < examine_max) {
    const ChunkHandle handle = *noted_.begin();
    noted_.erase(noted_.begin());
    ++looked;
    const ChunkTable* const table = world.catalog.chunks(handle.shard());
    const auto record = table == nullptr ? std::nullopt : table->Get(handle.sequence());
    const ShardReports* const reports = table == nullptr ? nullptr : world.reports(handle.shard());
    if (!record.has_value()) {
      Forget(handle);
    } else if (reports != nullptr) {
      Look(world, *reports, handle, *record, /*count=*/false);
    }
  }
  const bool ended =
      walk_.Step(world, examine_max, looked,
                 [&](const ShardReports& reports, ChunkHandle handle, const ChunkRecord& record) {
                   Look(world, reports, handle, record, /*count=*/true);
                 });
  if (ended) {
    EndRound();
  }
  return looked;
}

void RepairQueue::EndRound() {
  counting_.unsettled_shards = walk_.skipped_shards();
  counts_ = std::exchange(counting_, {});
  fresh_ = std::exchange(again_, false);
  ++rounds_;
}

bool RepairQueue::Offer(NeedClass first, NeedClass last, size_t offers_max, size_t busy_max,
                        absl::FunctionRef<Verdict(ChunkHandle, NeedClass)> take) {
  bool forgot = false;
  for (size_t i = Index(first); i <= Index(last) && offers_max > 0; ++i) {
    size_t busy = 0;
    // The set changes as needs are taken, so the place is kept by handle.
    size_t left = needs_[i].size();
    auto it = needs_[i].lower_bound(next_offer_[i]);
    for (; left > 0 && offers_max > 0 && busy < busy_max; --left) {
      it = it == needs_[i].end() ? needs_[i].begin() : it;
      const ChunkHandle handle = *it;
      --offers_max;
      if (take(handle, static_cast<NeedClass>(i)) == Verdict::kBusy) {
        ++busy;
      } else {
        Forget(handle);
        forgot = true;
      }
      it = needs_[i].upper_bound(handle);
    }
    next_offer_[i] = it == needs_[i].end() ? ChunkHandle() : *it;
  }
  return forgot && offers_max == 0;
}

bool RepairQueue::HasNeeds(NeedClass first, NeedClass last) const {
  for (size_t i = Index(first); i <= Index(last); ++i) {
    if (!needs_[i].empty()) {
      return true;
    }
  }
  return false;
}

void LossBreaker::OnDead(ServerIndex server, double capacity_share, SteadyTime silent_since,
                         SteadyTime now, std::string machine) {
  Forget(server);
  const auto after = std::ranges::upper_bound(silent_, silent_since, {}, &Silent::since);
  silent_.insert(after, {server, capacity_share, silent_since, std::move(machine)});
  if (ShouldOpen()) {
    open_until_ = now + limits_.hold;
  }
}

void LossBreaker::OnBack(ServerIndex server, SteadyTime now) {
  Forget(server);
  if (silent_.empty()) {
    open_until_.reset();
  } else if (open() && !ShouldOpen()) {
    open_until_ = std::min(*open_until_, now + limits_.follow);
  }
}

void LossBreaker::Forget(ServerIndex server) {
  std::erase_if(silent_, [server](const Silent& silent) { return silent.server == server; });
}

void LossBreaker::Tick(SteadyTime now) {
  if (open() && now >= *open_until_) {
    Release();
  }
}

void LossBreaker::Release() {
  open_until_.reset();
  silent_.clear();
}

// Some window of `within` has enough of them.
bool LossBreaker::ShouldOpen() const {
  auto first = silent_.begin();
  double share = 0;
  std::map<absl::string_view, size_t> disks;  // in the window, by machine
  size_t servers = 0;
  for (auto last = silent_.begin(); last != silent_.end(); ++last) {
    share += last->share;
    servers += last->machine.empty() || ++disks[last->machine] == 1 ? 1 : 0;
    for (; last->since - first->since > limits_.within; ++first) {
      share -= first->share;
      servers -= first->machine.empty() || --disks[first->machine] == 0 ? 1 : 0;
    }
    // What was taken off again may leave a hair.
    if (servers >= limits_.servers_min && share >= limits_.capacity_share - 1e-9) {
      return true;
    }
  }
  return false;
}

void FailingChunks::OnFailure(ChunkHandle chunk, const absl::Status& error,
                              absl::Duration first_pause, SteadyTime now) {
  Entry& entry = entries_[chunk];
  if (entry.failures == 0) entry.since = now;
  if (entry.failures < kCountedFailuresMax) ++entry.failures;
  const int64_t factor = int64_t{1} << std::max(entry.failures - kRepeatedFailures + 1, 0);
  const int64_t factor_max = std::max(kPauseFactorOfFew, static_cast<int64_t>(entries_.size()));
  entry.until = now + std::min(first_pause * std::min(factor, factor_max), kChunkPauseMax);
  entry.epoch = epoch_;
  if (entry.failures < kRepeatedFailures || now - entry.since < kStuckAfter) return;
  if (!std::exchange(entry.stuck, true)) ++stuck_count_;
  stuck_error_ = absl::StrCat(chunk.ToString(), ": ",
                              PrintableText(error.message().substr(0, kStuckErrorBytesMax)));
}

void FailingChunks::OnSuccess(ChunkHandle chunk) {
  const auto found = entries_.find(chunk);
  if (found == entries_.end()) return;
  if (found->second.failures >= kRepeatedFailures) EndPauses();
  if (found->second.stuck) --stuck_count_;
  entries_.erase(found);
}

void FailingChunks::Prune(absl::FunctionRef<bool(ChunkHandle)> is_pending) {
  auto next = entries_.lower_bound(next_pruned_);
  for (int i = 0; i < kPrunedPerStep && next != entries_.end(); ++i) {
    if (is_pending(next->first)) {
      ++next;
      continue;
    }
    if (next->second.stuck) --stuck_count_;
    next = entries_.erase(next);
  }
  next_pruned_ = next == entries_.end() ? ChunkHandle() : next->first;
}

bool FailingChunks::IsPaused(ChunkHandle chunk, SteadyTime now) const {
  const auto found = entries_.find(chunk);
  return found != entries_.end() && found->second.epoch == epoch_ && now < found->second.until;
}

std::vector<ChunkHandle> FailingChunks::ListPaused(SteadyTime now) const {
  std::vector<ChunkHandle> paused;
  for (const auto& [chunk, entry] : entries_) {
    if (IsPaused(chunk, now)) paused.push_back(chunk);
  }
  return paused;
}

std::string FailingChunks::DescribeStuck() const {
  if (stuck_count_ == 0) return "";
  return absl::StrCat(stuck_count_, stuck_count_ == 1 ? " chunk" : " chunks", ", most recently ",
                      stuck_error_);
}

}  // namespace ballast::master
