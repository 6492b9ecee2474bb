// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/repair/copy_census.h"

#include <algorithm>
#include <bit>

#include "absl/algorithm/container.h"
#include "absl/container/inlined_vector.h"
#include "common/base/byte_units.h"
#include "common/types/objects/buckets.h"
#include "services/master/fleet/replica_status.h"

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

bool IsExpendable(const ClassMap& classes, uint32_t wanted, StorageClass of) {
  return wanted == 1 && classes.expendable(of);
}

// A changed setting counts at once, before it has been logged for an object.
uint32_t WantedNow(const Shard& shard, const ServerDirectory& directory, ReplicaSource source,
                   uint32_t logged) {
  return shard.DefaultOf(directory.settings().default_replicas(), directory.registry().version())
      .For(source, logged);
}

// A visit is the work for one object or stripe.
constexpr size_t kRecordsPerVisit = 8;

// Which pieces of a set each server, device or zone has. Masks have a bit for each piece.
class PiecesByPlace {
 public:
  void Add(uint64_t place, uint32_t piece) {
    auto at = std::ranges::find(places_, place, &Place::id);
    if (at == places_.end()) at = places_.insert(at, Place{place, 0});
    at->pieces |= 1u << piece;
  }

  // The fewest places whose loss destroys the pieces in `lost` and leaves fewer than `needed`.
  int FatalLosses(uint32_t lost, int needed) const {
    if (needed == 1) return static_cast<int>(places_.size());
    uint32_t left = 0;
    uint32_t replicated = 0;
    int losses = 0;
    absl::InlinedVector<int, kFragmentsMax> counts;
    for (const Place& place : places_) {
      if ((place.pieces & lost) != 0) {
        ++losses;
        continue;
      }
      replicated |= left & place.pieces;
      left |= place.pieces;
      counts.push_back(std::popcount(place.pieces));
    }
    int excess = std::popcount(left) + 1 - needed;
    if (replicated != 0) return SearchLosses(lost, left, excess);
    for (; excess > 0; ++losses) excess -= std::exchange(*std::ranges::max_element(counts), 0);
    return losses;
  }

 private:
  struct Place {
    uint64_t id;
    uint32_t pieces;
  };

  // The fewest places that have all replicas of `lost` and of `count` pieces of `choices`.
  int SearchLosses(uint32_t lost, uint32_t choices, int count) const {
    if (count <= 0) {
      return static_cast<int>(std::ranges::count_if(
          places_, [lost](const Place& place) { return (place.pieces & lost) != 0; }));
    }
    int fewest = static_cast<int>(places_.size());
    while (std::popcount(choices) >= count) {
      const uint32_t piece = std::bit_floor(choices);
      choices ^= piece;
      fewest = std::min(fewest, SearchLosses(lost | piece, choices, count - 1));
    }
    return fewest;
  }

  absl::InlinedVector<Place, kFragmentsMax> places_;
};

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
  const ServerDirectory& directory = slice.fleet.directory();
  ReplicaRule rule = object.rule();
  if (IsExpendable(directory.classes(), rule.wanted, rule.storage_class)) return;
  rule.wanted = WantedNow(shard, directory, rule.source, rule.wanted);
  const ErasureProfile goal = slice.policy.ProfileFor(object.key(), rule);
  // In a transition, a chunk has the protection of either class.
  const ReplicaRule next = slice.policy.RuleFor(shard, object, directory.registry().version());
  const uint32_t wanted =
      next.storage_class == rule.storage_class ? rule.wanted : std::min(rule.wanted, next.wanted);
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
  if (IsExpendable(slice.fleet.directory().classes(), wanted, draft.storage_class)) return;
  const bool outdated =
      wanted < WantedNow(shard, slice.fleet.directory(), draft.replica_source, wanted) ||
      wanted < ReplicasOfNextChunk(shard.drafts(), draft, slice.policy).wanted;
  Strength weakest;
  if (outdated) weakest.copies = weakest.devices = weakest.zones = static_cast<int>(wanted);
  Runs chunks;
  for (const Draft::PositionedRun& part : draft.SealedRuns()) chunks.push_back(part.run);
  for (const Run& run : chunks) MeasureRun(shard, run, wanted, std::nullopt, meter, weakest);
  // It may yet be committed, so it still keeps its last servers from stopping.
  if (weakest.copies > 0 && !chunks.empty() &&
      slice.fleet.catalog().IsOfInterruptedWrite(ChunkHandle(shard.id(), chunks.front().first))) {
    return;
  }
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
  if (!first.has_value() || IsExpendable(slice.fleet.directory().classes(),
                                         first->wanted_replicas(), first->storage_class())) {
    return;
  }
  const uint32_t wanted =
      WantedNow(shard, slice.fleet.directory(), entry.replica_source(), first->wanted_replicas());
  const ErasureProfile goal =
      slice.policy.ProfileOfBucket(BucketOfKey(entry.key()), first->storage_class());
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

ChunkTally::ChunkTally(const Shard& shard, const ServerDirectory& directory,
                       const ProtectionPolicy& policy)
    : classes_(directory.classes()), doomed_(std::make_unique<DoomedCut>(shard.doomed())) {
  uint64_t others = shard.doomed().handle_count();
  const DefaultReplicas setting =
      shard.DefaultOf(directory.settings().default_replicas(), directory.registry().version());
  for (const ObjectTable* const table : {&shard.objects(), &shard.versions().records()}) {
    ambiguous_ |= table->CountChangedBy(setting) > 0;
    for (const auto& [rule, count] : table->counts().chunked) {
      (IsExpendable(classes_, rule.wanted, rule.storage_class) ? others : objects_) += count;
      std::set<ErasureProfile>& goals = goals_[{rule.wanted, rule.storage_class}];
      goals.insert(policy.ProfileFor("", rule));
      for (const v1::Protection& protection : directory.settings().protections()) {
        if (table->UsageOf(protection.bucket()).records == 0) continue;
        goals.insert(policy.ProfileFor(protection.bucket() + "/key", rule));
      }
    }
  }
  shard.drafts().ForEach([&](const Draft& draft) {
    others += draft.sealed_count();
    for (const Draft::PositionedRun& part : draft.SealedRuns()) Exclude(part.run);
  });
  one_chunk_each_ = shard.chunks().chunk_count() == objects_ + others;
}

void ChunkTally::Exclude(const Run& run) {
  for (uint64_t i = run.first; i < run.end(); ++i) excluded_[i / 64] |= uint64_t{1} << (i % 64);
}

bool ChunkTally::Step(const Shard& shard, StrengthMeter& meter, size_t& visits, size_t visits_max) {
  if (objects_ == 0 || ambiguous_) return false;
  while (doomed_ != nullptr) {
    if (visits >= visits_max) return true;
    const std::optional<mlog::Doomed> doomed = doomed_->Next();
    if (!doomed.has_value()) break;
    for (const mlog::Run& run : doomed->chunks()) {
      Exclude({run.first_sequence(), run.count()});
      visits += 1 + run.count() / kRecordsPerVisit;
    }
  }
  doomed_.reset();
  size_t records = 0;
  bool paused = false;
  const auto visit = [&](uint64_t sequence, const ChunkRecord& chunk) {
    paused = visits >= visits_max;
    if (paused) return false;
    next_sequence_ = sequence + 1;
    const BundleTable& bundles = shard.chunks().bundles();
    const bool costly = chunk.stripe().has_value() || !bundles.empty();
    if (costly || ++records % kRecordsPerVisit == 0) ++visits;
    if (!bundles.Owns(sequence)) Count(sequence, chunk, meter);
    return !ambiguous_;
  };
  shard.chunks().ForEachWhole(next_sequence_, ChunkHandle::kSequenceMax + 1, visit);
  return paused;
}

void ChunkTally::Count(uint64_t sequence, const ChunkRecord& chunk, StrengthMeter& meter) {
  const auto bits = excluded_.find(sequence / 64);
  if (bits != excluded_.end() && (bits->second >> (sequence % 64) & 1) != 0) return;
  const uint32_t wanted = chunk.wanted_replicas();
  if (IsExpendable(classes_, wanted, chunk.storage_class())) return;
  Strength strength = meter.Measure(sequence, chunk);
  if (strength.copies < static_cast<int>(wanted)) {
    bool enough = false;
    for (const ErasureProfile& goal : goals_[{wanted, chunk.storage_class()}]) {
      const int needed = meter.CopiesNeeded(sequence, chunk, wanted, goal);
      (strength.copies < needed ? strength.below_wanted : enough) = true;
    }
    ambiguous_ |= strength.below_wanted == enough;
  }
  ++chunks_[strength];
}

std::optional<ChunkTally::Counts> ChunkTally::Objects() const {
  if (ambiguous_) return std::nullopt;
  if (one_chunk_each_ || chunks_.empty()) return chunks_;
  Strength weakest;
  uint64_t chunks = 0;
  for (const auto& [strength, count] : chunks_) {
    weakest.LimitTo(strength);
    chunks += count;
  }
  // A summary need not tell numbers from 2 on apart.
  const auto coarse = [](const Strength& strength) {
    return Strength{std::min(strength.copies, 2), std::min(strength.devices, 2),
                    std::min(strength.zones, 2), strength.below_wanted};
  };
  for (const auto& [strength, count] : chunks_) {
    if (coarse(strength) != coarse(weakest)) return std::nullopt;
  }
  return Counts{{weakest, std::min(objects_, chunks)}};
}

void Strength::LimitTo(const Strength& other) {
  copies = std::min(copies, other.copies);
  devices = std::min(devices, other.devices);
  zones = std::min(zones, other.zones);
  below_wanted |= other.below_wanted;
}

int StrengthMeter::CopiesNeeded(uint64_t sequence, const ChunkRecord& chunk, uint32_t wanted,
                                std::optional<ErasureProfile> goal) const {
  const ErasureProfile stored = PiecesOf(shard_.chunks(), sequence, chunk).layout.profile;
  const ErasureProfile profile = stored.coded() ? goal.value_or(stored) : stored;
  return static_cast<int>(profile.coded() ? std::min(wanted, profile.parity + 1) : wanted);
}

const StrengthMeter::Holder& StrengthMeter::HolderOf(ServerIndex server) {
  if (holders_.size() <= server.value()) holders_.resize(server.value() + 1);
  std::optional<Holder>& cached = holders_[server.value()];
  if (cached.has_value()) return *cached;
  Holder holder;
  const ClusterView& view = fleet_.Servers();
  if (const ServerView* const own = view.Find(server);
      own != nullptr && !failed_.contains(server)) {
    const ServerReport* const report = fleet_.FindReport(server);
    holder.state = {.live = own->live,
                    .away = own->away,
                    .known = fleet_.replicas.IsKnown(server, shard_.id())};
    holder.device = report == nullptr ? 0 : report->device_id;
    holder.zone = view.ZoneAt(static_cast<size_t>(view.PositionOf(server)));
  }
  return cached.emplace(holder);
}

Strength StrengthMeter::Measure(uint64_t sequence, const ChunkRecord& chunk) {
  const PieceSet pieces = PiecesOf(shard_.chunks(), sequence, chunk);
  const bool bundled = pieces.bundle.has_value();
  const bool striped = pieces.layout.profile.coded() && !bundled;
  const bool wrong_parity =
      fleet_.wrong_parity.contains(ChunkHandle(shard_.id(), pieces.layout.first));
  uint32_t found = 0;  // a bit for each piece
  PiecesByPlace servers;
  PiecesByPlace devices;
  PiecesByPlace zones;
  const auto add = [&](uint32_t index, const ChunkRecord& record) {
    const uint64_t stored = pieces.piece(index);
    bool counted = false;
    record.ForEachReplica([&](ServerIndex server, uint8_t flags) {
      if (striped && counted) return;  // each fragment counts once
      Holder holder = HolderOf(server);
      holder.state.trimmed = !shard_.trims().empty() && shard_.trims().Contains(stored, server);
      const ReplicaStatus replica = JudgeReplica(server, flags, holder.state);
      if (!replica.at_hand() || replica.missing) return;
      counted = true;
      found |= 1u << index;
      if (wrong_parity && index >= pieces.layout.profile.data) return;
      servers.Add(server.value(), index);
      devices.Add(holder.device, index);
      zones.Add(holder.zone, index);
    });
  };
  if (bundled || chunk.stripe().has_value()) {
    pieces.ForEach(shard_.chunks(), add);
  } else {
    add(0, chunk);
  }
  // A member survives on its own replica, whatever becomes of its bundle.
  const uint32_t own = bundled ? 1u << pieces.IndexOf(sequence) : 0;
  const auto needed = static_cast<int>(pieces.layout.profile.data);
  Strength strength;
  strength.LimitTo({servers.FatalLosses(own, needed), devices.FatalLosses(own, needed),
                    zones.FatalLosses(own, needed)});
  if (wrong_parity && strength.copies == 0) {
    // It may still decode, unless that takes every parity piece.
    const bool has_all_parity =
        std::popcount(found >> needed) == static_cast<int>(pieces.layout.profile.parity);
    if (std::popcount(found) - (has_all_parity ? 1 : 0) >= needed) return {1, 1, 1};
  }
  return strength;
}

}  // namespace ballast::master
