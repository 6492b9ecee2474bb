// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/copy_census.h"

#include <algorithm>
#include <vector>

#include "absl/algorithm/container.h"
#include "common/base/byte_units.h"
#include "common/types/buckets.h"
#include "services/master/fleet/write_replicas.h"

namespace ballast::master {
namespace {

constexpr size_t kScanRecordsAtOnce = 2048;
constexpr size_t kScanLoadBytes = MiB(1);

void AddToHistogram(google::protobuf::RepeatedField<uint64_t>& histogram, int bucket,
                    uint64_t count) {
  if (histogram.size() <= bucket) histogram.Resize(bucket + 1, 0);
  histogram[bucket] += count;
}

// Limits `weakest` to each chunk of the run. Returns how many of them exist.
uint64_t MeasureRun(const Shard& shard, const Run& run, uint32_t wanted,
                    std::optional<ErasureProfile> goal, StrengthMeter& meter, Strength& weakest) {
  uint64_t found = 0;
  shard.chunks().ForEachChunk(run.first, run.end(), [&](uint64_t own, const ChunkRecord& chunk) {
    Strength strength = meter.Measure(own, chunk);
    strength.below_wanted = strength.copies < meter.CopiesNeeded(own, chunk, wanted, goal);
    weakest.LimitTo(strength);
    ++found;
  });
  return found;
}

// A changed setting counts at once, before it has been logged for an object.
uint32_t WantedNow(const Shard& shard, const ServerDirectory& directory, ReplicaSource source,
                   uint32_t logged) {
  return shard.DefaultOf(directory.settings().default_replicas(), directory.registry().version())
      .For(source, logged);
}

}  // namespace

bool CopyCensus::Step(const MasterMachine& machine, Fleet& fleet, size_t visits_max,
                      const ProtectionPolicy& policy, store::BlockingRead* pending) {
  Slice slice{machine, fleet, policy, std::max<size_t>(visits_max, 1)};
  while (!slice.spent()) {
    if (scans_.empty()) scan_records_ = 0;
    if (shard_.value() < machine.shard_count() && scan_records_ < kScanRecordsAtOnce) {
      const Shard* const shard = FindCountable(shard_, slice);
      if (shard != nullptr && CountInMemory(*shard, slice)) break;
      shard_ = shard_.Next();
      after_draft_ = DraftId();
      tally_.reset();
      deleted_.reset();
    } else if (scans_.empty()) {
      return false;
    } else if (!ContinueScan(scans_.front(), slice)) {
      scans_.pop_front();
    } else if (!slice.spent()) {
      if (pending != nullptr) {
        *pending = PlanLoads();
        break;
      }
      auto hand_over = PlanLoads()();
      hand_over();
    }
  }
  return true;
}

const Shard* CopyCensus::FindCountable(ShardId id, const Slice& slice) const {
  const Shard* const shard = slice.machine.FindShard(id);
  if (shard == nullptr || !shard->owned()) return nullptr;
  Fleet& fleet = slice.fleet;
  if (fleet.IsSettled(id)) return shard;
  const bool reported = fleet.directory().known() &&
                        absl::c_all_of(fleet.Servers().servers(), [&](const ServerView& view) {
                          return !view.managed || failed_.contains(view.server) ||
                                 fleet.liveness.state(view.server) == LivenessState::kDead ||
                                 fleet.replicas.IsKnown(view.server, id);
                        });
  return reported ? shard : nullptr;
}

bool CopyCensus::CountInMemory(const Shard& shard, Slice& slice) {
  StrengthMeter meter(shard, slice.fleet, failed_);
  // Before the objects, so that a draft that is committed meanwhile is not missed.
  while (const Draft* draft = after_draft_ ? shard.drafts().After(*after_draft_) : nullptr) {
    CountDraft(shard, *draft, meter, slice);
    after_draft_ = draft->id;
    slice.visits += 1 + draft->sealed_count();
    if (slice.spent()) return true;
  }
  after_draft_.reset();
  if (summary_ && !tally_.has_value()) {
    tally_.emplace(shard, slice.fleet.directory(), slice.policy);
    deleted_ = std::make_unique<DoomedCut>(shard.doomed());
  }
  if (tally_.has_value() && tally_->Step(shard, meter, slice.visits, slice.visits_max)) return true;
  scan_records_ += shard.doomed().size();
  if (const auto counts = tally_.has_value() ? tally_->Objects() : std::nullopt) {
    for (const auto& [strength, objects] : *counts) Add(strength, objects);
    scans_.push_back({shard.id(), {}, std::move(deleted_)});
    return false;
  }
  scans_.push_back({shard.id(), {}, std::make_unique<DoomedCut>(shard.doomed())});
  for (const ObjectTable* const table : {&shard.objects(), &shard.versions().records()}) {
    if (table->all_inline()) continue;
    scans_.back().tables.emplace_back(*table);
    scan_records_ += table->size();
  }
  return false;
}

bool CopyCensus::ContinueScan(Scan& scan, Slice& slice) {
  const Shard* const shard = FindCountable(scan.shard, slice);
  if (shard == nullptr) return false;
  StrengthMeter meter(*shard, slice.fleet, failed_);
  while (scan.deleted != nullptr) {
    const std::optional<mlog::Doomed> entry = scan.deleted->Next();
    if (!entry.has_value()) break;
    CountDeleted(*shard, *entry, meter, slice);
    ++slice.visits;
    for (const mlog::Run& run : entry->chunks()) slice.visits += run.count();
    if (slice.spent()) return true;
  }
  scan.deleted.reset();
  const auto visit = [&](const ObjectRecord& object, const ImageWriter*) {
    if (!object.chunks().empty()) Count(*shard, object, meter, slice);
    slice.visits += 1 + object.chunk_count();
    return !slice.spent();
  };
  for (; !scan.tables.empty(); scan.tables.pop_front()) {
    const absl::StatusOr<bool> all = scan.tables.front().ReadLoaded(visit);
    damage_.Update(all.status());
    if (!all.ok()) return false;
    if (!*all) return true;
  }
  result_.set_shards_counted(result_.shards_counted() + 1);
  return false;
}

store::BlockingRead CopyCensus::PlanLoads() const {
  std::vector<store::BlockingRead> loads;
  for (const Scan& scan : scans_) {
    for (const ObjectCut& table : scan.tables) {
      if (store::BlockingRead load = table.PlanLoad(kScanLoadBytes))
        loads.push_back(std::move(load));
    }
  }
  return [loads = std::move(loads)]() mutable -> absl::AnyInvocable<void()> {
    std::vector<absl::AnyInvocable<void()>> results;
    results.reserve(loads.size());
    for (store::BlockingRead& load : loads) results.push_back(load());
    return [results = std::move(results)]() mutable {
      for (auto& hand_over : results) hand_over();
    };
  };
}

void CopyCensus::Count(const Shard& shard, const ObjectRecord& object, StrengthMeter& meter,
                       const Slice& slice) {
  const uint32_t wanted =
      WantedNow(shard, slice.fleet.directory(), object.replica_source(), object.wanted_replicas());
  const ErasureProfile goal =
      slice.policy.ProfileFor(object.key(), {object.replica_source(), wanted});
  Strength weakest;
  for (const Run& run : object.chunks()) {
    // Its chunks may have been removed since the cut.
    if (MeasureRun(shard, run, wanted, goal, meter, weakest) != run.count) return;
  }
  Add(weakest, 1);
}

void CopyCensus::CountDraft(const Shard& shard, const Draft& draft, StrengthMeter& meter,
                            const Slice& slice) {
  // Until the commit, repair maintains only the number of replicas that the write began with.
  const uint32_t wanted = draft.wanted_replicas;
  const bool outdated =
      wanted < WantedNow(shard, slice.fleet.directory(), draft.replica_source, wanted) ||
      wanted < ReplicasOfNextChunk(shard.drafts(), draft, slice.policy).wanted;
  Strength weakest;
  if (outdated) weakest.copies = weakest.devices = weakest.zones = static_cast<int>(wanted);
  Runs chunks;
  draft.ForEachSealedRun([&](const Draft::PositionedRun& part) { chunks.push_back(part.run); });
  for (const Run& run : chunks) MeasureRun(shard, run, wanted, std::nullopt, meter, weakest);
  // Every crash leaves empty drafts behind.
  if (draft.sealed_count() > 0 || (outdated && draft.is_upload()))
    AddUnlessLost(shard, chunks, weakest, slice);
}

void CopyCensus::CountDeleted(const Shard& shard, const mlog::Doomed& entry, StrengthMeter& meter,
                              const Slice& slice) {
  if (entry.removing() || entry.undo() == mlog::Doomed::UNDO_UNSPECIFIED ||
      entry.undo() == mlog::Doomed::UNDO_ENDED) {
    return;
  }
  Runs chunks;
  for (const mlog::Run& run : entry.chunks()) chunks.push_back({run.first_sequence(), run.count()});
  // Its chunks may have been removed since the cut.
  const std::optional<ChunkRecord> first = shard.chunks().GetChunk(chunks.front().first);
  if (!first.has_value()) return;
  const uint32_t wanted =
      WantedNow(shard, slice.fleet.directory(), entry.replica_source(), first->wanted_replicas());
  const ErasureProfile goal = slice.policy.ProfileOfBucket(BucketOfKey(entry.key()));
  Strength weakest;
  for (const Run& run : chunks) {
    if (MeasureRun(shard, run, wanted, goal, meter, weakest) != run.count) return;
  }
  AddUnlessLost(shard, chunks, weakest, slice);
}

void CopyCensus::AddUnlessLost(const Shard& shard, const Runs& chunks, const Strength& weakest,
                               const Slice& slice) {
  if (weakest.copies > 0) return Add(weakest, 1);
  // What only the caller's failed servers have is no unreadable object, but must keep them from
  // stopping. It is counted in objects_by_zones[0] alone.
  const std::set<ServerIndex> none;
  StrengthMeter with_all(shard, slice.fleet, none);
  Strength actual;
  for (const Run& run : chunks) MeasureRun(shard, run, 1, std::nullopt, with_all, actual);
  if (actual.copies > 0) AddToHistogram(*result_.mutable_objects_by_zones(), 0, 1);
}

void CopyCensus::Add(const Strength& strength, uint64_t objects) {
  AddToHistogram(*result_.mutable_objects_by_copies(), strength.copies, objects);
  AddToHistogram(*result_.mutable_objects_by_devices(), strength.devices, objects);
  AddToHistogram(*result_.mutable_objects_by_zones(), strength.zones, objects);
  if (strength.below_wanted)
    result_.set_objects_below_wanted(result_.objects_below_wanted() + objects);
}

}  // namespace ballast::master
