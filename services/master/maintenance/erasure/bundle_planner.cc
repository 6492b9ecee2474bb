// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/erasure/bundle_planner.h"

#include <bit>

#include "absl/algorithm/container.h"
#include "common/types/chunks/profile_choice.h"
#include "common/types/chunks/stripe.h"
#include "common/types/objects/buckets.h"

namespace ballast::master {
namespace {

constexpr size_t kUnplannedPerShardMax = 256;
constexpr size_t kHeldChunksMax = 65536;
constexpr size_t kPooledChunksPerStep = 2048;
constexpr absl::Duration kNeighborsWaitMax = absl::Seconds(10);

// A chunk that has replaced a member fits that member's neighbors, once their bundle is drained.
bool AwaitsNeighbors(const Shard& shard, absl::Duration since_added) {
  return since_added < kNeighborsWaitMax &&
         (shard.doomed().size() > 0 || shard.chunks().bundles().counts().dead_members > 0);
}

bool IsTightBundle(const ChunkTable& table, const Bundle& bundle, ErasureProfile wanted) {
  absl::InlinedVector<uint32_t, kDataFragmentsMax> lengths;
  for (const uint64_t member : bundle.members) lengths.push_back(table.Get(member)->length_bytes());
  return bundle.profile == wanted && IsTight(lengths, wanted);
}

template <typename Chunk>
std::vector<uint32_t> LengthsOfPooled(const std::vector<Chunk>& chunks) {
  std::vector<uint32_t> lengths;
  lengths.reserve(chunks.size());
  for (const Chunk& chunk : chunks) lengths.push_back(chunk.length_bytes);
  return lengths;
}

constexpr size_t kRoutineInARowMax = 3;

size_t CountUnusual(DrainReason reason) {
  return reason == DrainReason::kRefill || reason == DrainReason::kDeadMembers ? 0 : 1;
}

constexpr uint64_t kTightPaddingOneIn = 8;
constexpr uint64_t kTightPaddingBytes = 256;  // for each member

}  // namespace

// What the members of a bundle have in common.
struct BundlePlanner::Kind {
  ErasureProfile profile;
  uint32_t wanted_replicas = 0;
  StorageClass storage_class = StorageClass::kStandard;
  friend auto operator<=>(const Kind&, const Kind&) = default;
};

struct BundlePlanner::Sortable {
  ChunkHandle handle;
  uint32_t length_bytes = 0;
  uint64_t first_parity = 0;  // 0: it is in no bundle
};

void BundlePlanner::Pool::CountUnplanned(const Candidate& candidate, uint32_t length_bytes) {
  if (unplanned++ == 0 || candidate.since < oldest_unplanned) oldest_unplanned = candidate.since;
  unplanned_bytes += length_bytes;
}

// --- events --------------------------------------------------------------------------------------

void BundlePlanner::Add(const Shard& shard, uint64_t sequence, const Candidate& candidate,
                        SteadyTime now) {
  if (const auto held = held_.find(ChunkHandle(shard.id(), sequence)); held != held_.end()) {
    held->second.profile = candidate.profile;
  } else if (Insert(shard, sequence, candidate, now)) {
    pools_[shard.id()].added_at = added_at_ = now;
  }
}

bool BundlePlanner::Insert(const Shard& shard, uint64_t sequence, const Candidate& candidate,
                           SteadyTime now) {
  const ChunkTable& table = shard.chunks();
  const auto record = table.Get(sequence);
  const std::optional<Bundle> bundle = table.bundles().Of(sequence);
  const ErasureProfile wanted = candidate.profile;
  const bool left_class =
      bundle.has_value() &&
      record->storage_class() != table.Get(bundle->first_parity)->storage_class();
  Pool& pool = pools_[shard.id()];
  if (const auto known = pool.chunks.find(sequence); known != pool.chunks.end()) {
    // A scan knows less than a commit.
    if (known->second.profile == wanted && candidate.generation == Generation(0) && !left_class) {
      return false;
    }
    pool.chunks.erase(known);
  }
  if (!record.has_value() ||
      (bundle.has_value() ? IsTightBundle(table, *bundle, wanted) && !left_class
                          : !wanted.coded())) {
    return false;
  }
  if (bundle.has_value() && (left_class || bundle->profile.parity != wanted.parity ||
                             bundle->profile.data > wanted.data)) {
    const uint32_t replicas = record->wanted_replicas();
    const bool grows =
        DiskBytesPerByte(wanted, replicas) > DiskBytesPerByte(bundle->profile, replicas);
    drains.Add({grows ? DrainReason::kCostlierProfile : DrainReason::kProfile, 0, now,
                ChunkHandle(shard.id(), bundle->first_parity)});
    held_[ChunkHandle(shard.id(), sequence)] = candidate;
    if (bundle->dead_mask != 0) ExamineBundle(shard.id(), *bundle, now);
    return false;
  }
  pool.chunks[sequence] = candidate;
  pool.CountUnplanned(candidate, record->length_bytes());
  if (pool.chunks.size() > 1 || pool.unplanned > 1) active_.insert(shard.id());
  return !bundle.has_value();
}

void BundlePlanner::ExamineBundle(ShardId shard, const Bundle& bundle, SteadyTime now) {
  if (!bundle.draining && bundle.dead_mask == 0) return;
  // A held member keeps other work waiting, so its bundle goes first and awaits no further deaths.
  const bool awaited = absl::c_any_of(
      bundle.members, [&](uint64_t member) { return held_.contains(ChunkHandle(shard, member)); });
  const uint32_t live_members = awaited ? 0 : bundle.profile.data - std::popcount(bundle.dead_mask);
  drains.Add({bundle.draining ? DrainReason::kUnsafe : DrainReason::kDeadMembers,
              static_cast<uint8_t>(live_members), now, ChunkHandle(shard, bundle.first_parity)});
}

bool BundlePlanner::OnBundleEnded(const Shard& shard, const Bundle& bundle,
                                  std::optional<ErasureProfile> profile, SteadyTime now) {
  drains.Remove(ChunkHandle(shard.id(), bundle.first_parity));
  bool complete = true;
  for (const uint64_t member : bundle.members) {
    const ChunkHandle handle(shard.id(), member);
    Hold(handle);
    const auto held = held_.extract(handle);
    if (!shard.chunks().Get(member).has_value()) continue;
    if (held.empty() && !profile.has_value()) {
      complete = false;
      continue;
    }
    // Also one that only undo keeps, or it would take more space than before.
    Add(shard, member,
        {held.empty() ? *profile : held.mapped().profile, Generation(0), SteadyTime()}, now);
  }
  return complete;
}

void BundlePlanner::ForgetBundle(ShardId shard, const Bundle& bundle) {
  drains.Remove(ChunkHandle(shard, bundle.first_parity));
  for (const uint64_t member : bundle.members) {
    pools_[shard].chunks.erase(member);
    held_.erase(ChunkHandle(shard, member));
  }
}

void BundlePlanner::Forget(ShardId shard) {
  pools_.erase(shard);
  active_.erase(shard);
  drains.RemoveShard(shard);
  while (HoldsAny(shard)) held_.erase(held_.lower_bound(ChunkHandle(shard, 0)));
  std::erase_if(ready_,
                [&](const BundleGroup& group) { return group.members[0].shard() == shard; });
}

BundleGroup BundlePlanner::TakeGroup() {
  BundleGroup group = std::move(ready_.front());
  ready_.pop_front();
  return group;
}

bool BundlePlanner::Release(const Shard& shard, uint64_t sequence, SteadyTime since,
                            SteadyTime now) {
  const auto held = held_.extract(ChunkHandle(shard.id(), sequence));
  if (held.empty()) return false;
  Insert(shard, sequence, {held.mapped().profile, held.mapped().generation, since}, now);
  return true;
}

void BundlePlanner::Hold(ChunkHandle chunk) {
  if (const auto pooled = pools_[chunk.shard()].chunks.extract(chunk.sequence())) {
    held_[chunk] = pooled.mapped();
  }
}

// --- planning ------------------------------------------------------------------------------------

bool BundlePlanner::Plan(const MasterMachine& machine, const Timing& timing, SteadyTime now) {
  size_t examined = 0;
  for (size_t left = active_.size(); left > 0 && ready_.empty(); --left) {
    if (examined >= kPooledChunksPerStep) return true;
    const auto next = active_.lower_bound(next_);
    const ShardId shard = next == active_.end() ? *active_.begin() : *next;
    next_ = shard.Next();
    const Pool& pool = pools_[shard];
    const bool quiet = now - added_at_ >= timing.quiet || now - pool.added_at >= timing.shard_quiet;
    const bool forms_loose =
        timing.exhausted || (quiet && !HoldsAny(shard) &&
                             !AwaitsNeighbors(*machine.FindShard(shard), now - pool.added_at));
    if ((pool.unplanned > 0 && now - pool.oldest_unplanned >= timing.age) ||
        (pool.has_loose_groups && forms_loose)) {
      examined += pool.chunks.size();
      PlanPool(*machine.FindShard(shard), timing, forms_loose, now);
    }
    if (pool.unplanned == 0 && !pool.has_loose_groups) active_.erase(shard);
  }
  return false;
}

std::map<BundlePlanner::Kind, std::vector<BundlePlanner::Sortable>> BundlePlanner::Sort(
    const Shard& shard, SteadyTime ripe) {
  Pool& pool = pools_[shard.id()];
  pool.unplanned = pool.unplanned_bytes = 0;
  std::map<Kind, std::vector<Sortable>> kinds;
  for (auto it = pool.chunks.begin(); it != pool.chunks.end();) {
    const auto [sequence, candidate] = *it++;
    const ChunkHandle handle(shard.id(), sequence);
    const auto record = shard.chunks().Get(sequence);
    const std::optional<Bundle> bundle = shard.chunks().bundles().Of(sequence);
    const uint64_t first_parity = bundle.has_value() ? bundle->first_parity : 0;
    if (!record.has_value() ||
        (bundle.has_value() ? IsTightBundle(shard.chunks(), *bundle, candidate.profile)
                            : shard.doomed().Find(candidate.generation) != nullptr)) {
      pool.chunks.erase(sequence);
    } else if (drains.Contains(ChunkHandle(shard.id(), first_parity))) {
      Hold(handle);
      if (!bundle->draining) ExamineBundle(shard.id(), *bundle, ripe);
    } else if (candidate.since > ripe) {
      pool.CountUnplanned(candidate, record->length_bytes());
    } else {
      kinds[{candidate.profile, record->wanted_replicas(), record->storage_class()}].push_back(
          {handle, record->length_bytes(), first_parity});
    }
  }
  // Equal lengths stay in the order of writing, which tends to be that of deletion.
  for (auto& [kind, chunks] : kinds) {
    absl::c_stable_sort(chunks, [](const Sortable& a, const Sortable& b) {
      return a.length_bytes > b.length_bytes;
    });
  }
  return kinds;
}

void BundlePlanner::PlanPool(const Shard& shard, const Timing& timing, bool forms_loose,
                             SteadyTime now) {
  Pool& pool = pools_[shard.id()];
  pool.has_loose_groups = false;
  const auto is_held = [this](const Sortable& chunk) { return held_.contains(chunk.handle); };
  for (auto& entry : Sort(shard, now - timing.age)) {
    const Kind& kind = entry.first;
    std::vector<Sortable>& all = entry.second;
    std::vector<Sortable> unbundled = all;
    std::erase_if(unbundled, [](const Sortable& chunk) { return chunk.first_parity != 0; });
    const auto form = [&](const std::vector<LengthGroup>& groups) {
      for (const LengthGroup& range : groups) {
        BundleGroup group{{},
                          {static_cast<uint32_t>(range.count), kind.profile.parity},
                          kind.wanted_replicas,
                          kind.storage_class};
        for (size_t i = 0; i < range.count; ++i)
          Hold(group.members.emplace_back(unbundled[range.first + i].handle));
        ready_.push_back(std::move(group));
      }
      std::erase_if(unbundled, is_held);
      std::erase_if(all, is_held);
    };
    form(PlanTightGroups(LengthsOfPooled(unbundled), kind.profile));

    // Each refill leads to a tight bundle, so this ends.
    bool refills = false;
    for (const LengthGroup& range : PlanTightGroups(LengthsOfPooled(all), kind.profile)) {
      for (const Sortable& chunk : absl::MakeSpan(all).subspan(range.first, range.count)) {
        if (chunk.first_parity == 0 || timing.exhausted) continue;
        if (AwaitsNeighbors(shard, now - pool.added_at)) {
          pool.has_loose_groups = true;  // so that it is planned again
          continue;
        }
        drains.Add({DrainReason::kRefill, 0, now, ChunkHandle(shard.id(), chunk.first_parity)});
        Hold(chunk.handle);
        refills = true;
      }
    }
    const std::vector<LengthGroup> loose =
        PlanLooseGroups(LengthsOfPooled(unbundled), kind.profile, kind.wanted_replicas);
    if (forms_loose && !refills) {
      form(loose);
    } else {
      pool.has_loose_groups |= !loose.empty();
    }
  }
}

// --- queries -------------------------------------------------------------------------------------

bool BundlePlanner::HoldsAny(ShardId shard) const {
  const auto first = held_.lower_bound(ChunkHandle(shard, 0));
  return first != held_.end() && first->first.shard() == shard;
}

bool BundlePlanner::IsFull(ShardId shard) const {
  const auto pool = pools_.find(shard);
  return held_.size() >= kHeldChunksMax ||
         (pool != pools_.end() && pool->second.unplanned >= kUnplannedPerShardMax);
}

bool BundlePlanner::HasWork(ShardId shard) const {
  return active_.contains(shard) || HoldsAny(shard) || drains.ContainsShard(shard);
}

bool BundlePlanner::HasUnplanned(ShardId shard, SteadyTime added_until) const {
  return active_.contains(shard) && pools_.at(shard).unplanned > 0 &&
         pools_.at(shard).oldest_unplanned <= added_until;
}

uint64_t BundlePlanner::UnplannedBytes(SteadyTime now) const {
  uint64_t bytes = 0;
  for (const ShardId shard : active_) {
    if (HasUnplanned(shard, now)) bytes += pools_.at(shard).unplanned_bytes;
  }
  return bytes;
}

void BundleDrainQueue::Add(const Drain& drain) {
  const auto [entry, is_new] = all_.try_emplace(drain.bundle, drain);
  Drain& queued = entry->second;
  const bool more_urgent =
      std::tie(drain.reason, drain.live_members) < std::tie(queued.reason, queued.live_members);
  if (is_new || (more_urgent && waiting_.erase(queued) > 0)) {
    if (!is_new) unusual_ -= CountUnusual(queued.reason);
    unusual_ += CountUnusual(drain.reason);
    queued = drain;
    waiting_.insert(drain);
  }
}

void BundleDrainQueue::Remove(ChunkHandle bundle) {
  const auto entry = all_.find(bundle);
  if (entry == all_.end()) return;
  unusual_ -= CountUnusual(entry->second.reason);
  waiting_.erase(entry->second);
  all_.erase(entry);
}

void BundleDrainQueue::RemoveShard(ShardId shard) {
  while (ContainsShard(shard)) Remove(all_.lower_bound(ChunkHandle(shard, 0))->first);
}

bool BundleDrainQueue::ContainsShard(ShardId shard) const {
  const auto first = all_.lower_bound(ChunkHandle(shard, 0));
  return first != all_.end() && first->first.shard() == shard;
}

std::optional<BundleDrainQueue::Drain> BundleDrainQueue::Take(
    absl::FunctionRef<bool(const Drain&)> is_due) {
  std::optional<Drain> drain = FirstDue(DrainReason::kUnsafe, is_due);
  if (!drain.has_value()) return std::nullopt;
  if (CountUnusual(drain->reason) == 0 && routine_in_a_row_ >= kRoutineInARowMax) {
    drain = FirstDue(DrainReason::kCostlierProfile, is_due).value_or(*drain);
  }
  routine_in_a_row_ = CountUnusual(drain->reason) == 0 ? routine_in_a_row_ + 1 : 0;
  waiting_.erase(*drain);
  return drain;
}

std::optional<BundleDrainQueue::Drain> BundleDrainQueue::FirstDue(
    DrainReason from, absl::FunctionRef<bool(const Drain&)> is_due) const {
  for (auto it = waiting_.lower_bound(Drain{from, 0, SteadyTime(), ChunkHandle()});
       it != waiting_.end();) {
    const Drain drain = *it;
    if (is_due(drain)) return drain;
    it = waiting_.lower_bound(Drain{drain.reason, static_cast<uint8_t>(drain.live_members + 1),
                                    SteadyTime(), ChunkHandle()});
  }
  return std::nullopt;
}

bool IsTight(absl::Span<const uint32_t> lengths, ErasureProfile profile) {
  if (lengths.size() != profile.data) return false;
  const uint64_t sum = absl::c_accumulate(lengths, uint64_t{0});
  const uint64_t padding = *absl::c_max_element(lengths) * lengths.size() - sum;
  return padding <= sum / kTightPaddingOneIn + kTightPaddingBytes * lengths.size();
}

std::vector<LengthGroup> PlanTightGroups(absl::Span<const uint32_t> lengths,
                                         ErasureProfile profile) {
  std::vector<LengthGroup> groups;
  for (size_t first = 0; first < lengths.size();) {
    const bool tight = IsTight(lengths.subspan(first, profile.data), profile);
    if (tight) groups.push_back({first, profile.data});
    first += tight ? profile.data : 1;
  }
  return groups;
}

std::vector<LengthGroup> PlanLooseGroups(absl::Span<const uint32_t> lengths, ErasureProfile profile,
                                         uint32_t replicas) {
  // Of the chunks from each position on: the least redundancy in bytes, and the size of its first group.
  std::vector<uint64_t> cost(lengths.size() + 1);
  std::vector<size_t> taken(lengths.size(), 1);
  for (size_t first = lengths.size(); first-- > 0;) {
    cost[first] = uint64_t{lengths[first]} * (replicas - 1) + cost[first + 1];
    for (uint32_t count = 2; count <= profile.data && first + count <= lengths.size(); ++count) {
      const uint64_t bundled =
          uint64_t{BundleParityBytes(count, lengths[first])} * profile.parity + cost[first + count];
      if (!ErasureProfile{count, profile.parity}.valid() || bundled >= cost[first]) continue;
      cost[first] = bundled;
      taken[first] = count;
    }
  }
  std::vector<LengthGroup> groups;
  for (size_t first = 0; first < lengths.size(); first += taken[first]) {
    if (taken[first] > 1) groups.push_back({first, taken[first]});
  }
  return groups;
}

namespace {

constexpr size_t kNotedForBundlesMax = 16384;

// Whether every object has the store's protection, so that a chunk's profile is known without its key.
bool HasUniformProtection(const ProtectionPolicy& policy, const Shard& shard) {
  for (const ObjectTable* table : {&shard.objects(), &shard.versions().records()}) {
    for (const auto& [rule, count] : table->counts().chunked) {
      if (rule.wanted != policy.default_replicas() ||
          rule.storage_class != StorageClass::kStandard ||
          policy.ProfileFor("", rule) != policy.ProfileOfBucket("")) {
        return false;
      }
    }
  }
  return !policy.has_buckets();
}

const Shard* FindMaintainedShard(const MasterMachine& machine, ShardId id) {
  const Shard* const shard = machine.FindShard(id);
  return shard != nullptr && shard->owned() ? shard : nullptr;
}

// Null if the shard's counters show that it has nothing to bundle or to drain.
const Shard* ShardToBundle(const BundleFinder::World& world, ShardId id) {
  const Shard* const shard = FindMaintainedShard(world.machine, id);
  if (shard == nullptr || !shard->chunks().bundles().empty()) return shard;
  uint64_t large = 0;
  for (const auto& [profile, count] : shard->chunks().layouts()) large += count.chunks;
  const bool may_code =
      world.policy.ProfileOfBucket("").coded() || !HasUniformProtection(world.policy, *shard);
  return may_code && shard->chunks().chunk_count() > large ? shard : nullptr;
}

void ForEachSmallChunk(const Shard& shard, absl::Span<const Run> runs,
                       absl::FunctionRef<void(uint64_t)> visit) {
  for (const Run& run : runs) {
    shard.chunks().ForEachChunk(run.first, run.end(),
                                [&](uint64_t sequence, const ChunkRecord& chunk) {
                                  if (chunk.length_bytes() < kCodedChunkBytesMin) visit(sequence);
                                });
  }
}

void AddSmallChunks(const BundleFinder::World& world, const Shard& shard,
                    const ObjectRecord& object, SteadyTime since) {
  const ReplicaRule rule = object.rule();
  // Otherwise it is about to change, and is then noted again.
  if (world.policy.RuleFor(shard, object, world.registry_version) == rule) {
    const ErasureProfile profile = world.policy.ProfileFor(object.key(), rule);
    ForEachSmallChunk(shard, object.chunks(), [&](uint64_t sequence) {
      world.planner.Add(shard, sequence, {profile, object.generation(), since}, world.now);
    });
  }
}

// A bundle that no longer fits the disks would hold up their removal for the whole undo window.
void AddDeletedMembers(const BundleFinder::World& world, const Shard& shard,
                       const DoomedEntry& entry) {
  ForEachSmallChunk(shard, entry.chunks, [&](uint64_t sequence) {
    if (!shard.chunks().bundles().Of(sequence).has_value()) return;
    const ErasureProfile profile = world.policy.ProfileOfBucket(
        BucketOfKey(entry.key), shard.chunks().Get(sequence)->storage_class());
    world.planner.Add(shard, sequence, {profile, Generation(0), SteadyTime()}, world.now);
  });
}

// Returns the cost in visits.
size_t AddNotedObject(const BundleFinder::World& world, const Shard& shard, absl::string_view key,
                      Generation generation) {
  if (const DoomedEntry* const entry = shard.doomed().Find(generation)) {
    AddDeletedMembers(world, shard, *entry);
    return CountOf(entry->chunks);
  }
  const ObjectRecord* const object = shard.FindGeneration(key, generation);
  if (object == nullptr) return 0;
  AddSmallChunks(world, shard, *object, world.now);
  return object->chunk_count();
}

constexpr double kRequestRateSeconds = 5;  // of the moving average
constexpr double kIdleRequestsPerSecond = 2;
// The reads, writes and deletes of one bundle, as client requests.
constexpr double kRequestsPerBundle = 8;
// From this share of the store's speed on, clients get the longest pauses.
constexpr double kBusyLoad = 0.3;
constexpr double kPausePerBundleBatchMax = 15;
constexpr absl::Duration kBundleBatchTime = absl::Milliseconds(250);
constexpr absl::Duration kBundleBatchTimeMax = absl::Seconds(1);  // what takes longer is waiting

}  // namespace

void BundleFinder::NoteObject(ShardId shard, absl::string_view key, Generation generation) {
  // Generation 0 stands for drafts, which are not bundled.
  if (generation == Generation(0) || queued_.contains(shard)) return;
  if (objects_.size() == kNotedForBundlesMax) return Scan(shard);
  objects_.push_back({shard, std::string(key), generation});
}

bool BundleFinder::Step(const World& world, size_t visits_max) {
  for (size_t left = visits_max; left > 0 && !bundles_.empty(); --left, bundles_.pop_front()) {
    if (const Shard* const shard = FindMaintainedShard(world.machine, bundles_.front().first)) {
      ExamineNotedBundle(world, *shard, bundles_.front().second);
    }
  }
  for (size_t visits = 0; visits < visits_max && !objects_.empty(); objects_.pop_front()) {
    const Noted& noted = objects_.front();
    if (world.planner.IsFull(noted.shard)) {
      Scan(noted.shard);
    } else if (const Shard* const shard = ShardToBundle(world, noted.shard)) {
      visits += 1 + AddNotedObject(world, *shard, noted.key, noted.generation);
    }
  }
  size_t visits_left = visits_max;
  while (visits_left > 0 && (scan_.has_value() || !queued_.empty())) {
    if (!scan_.has_value()) BeginScan(world);
    const Shard* const shard = ShardToBundle(world, scan_->shard);
    if (shard == nullptr) {
      scan_.reset();
    } else if (world.planner.IsFull(shard->id())) {
      break;
    } else if (scan_->uniform && !HasUniformProtection(world.policy, *shard)) {
      scan_ = Position{shard->id()};
    } else if (scan_->entries.done()) {
      ScanChunks(world, *shard, visits_left);
    } else {
      ScanEntries(world, *shard, visits_left);
    }
  }
  return visits_left == 0 || !bundles_.empty() || !objects_.empty();
}

void BundleFinder::ExamineNotedBundle(const World& world, const Shard& shard, const Bundle& noted) {
  if (const std::optional<Bundle> bundle = shard.chunks().bundles().Of(noted.first_parity)) {
    return world.planner.ExamineBundle(shard.id(), *bundle, world.now);
  }
  // After a scan, the planner has every member that wants another profile than its bundle's.
  std::optional<ErasureProfile> profile;
  if (HasUniformProtection(world.policy, shard)) {
    profile = world.policy.ProfileOfBucket("");
  } else if (!IsScanning(shard.id())) {
    profile = noted.profile;
  }
  if (!world.planner.OnBundleEnded(shard, noted, profile, world.now)) Scan(shard.id());
}

void BundleFinder::BeginScan(const World& world) {
  const auto next = queued_.lower_bound(next_);
  scan_ = Position{queued_.extract(next == queued_.end() ? queued_.begin() : next).value()};
  next_ = scan_->shard.Next();
  const Shard* const shard = ShardToBundle(world, scan_->shard);
  if (shard == nullptr || !HasUniformProtection(world.policy, *shard)) return;
  scan_->uniform = true;
  scan_->entries = ShardCursor(ShardCursor::Table::kDeleted);
  // What is written from now on is noted at its commit.
  scan_->end_sequence = shard->allocated_mark() + 1;
  shard->drafts().ForEach([&](const Draft& draft) {
    ForEachSmallChunk(*shard, draft.PrefixRuns(),
                      [&](uint64_t sequence) { scan_->excluded.insert(sequence); });
  });
}

void BundleFinder::ScanEntries(const World& world, const Shard& shard, size_t& visits_left) {
  const auto visit_object = [&](const ObjectRecord& object) {
    if (!object.chunks().empty()) AddSmallChunks(world, shard, object, SteadyTime());
    return 1 + object.chunk_count();
  };
  const auto visit_deleted = [&](const DoomedEntry& entry) {
    AddDeletedMembers(world, shard, entry);
    if (scan_->uniform) {
      ForEachSmallChunk(shard, entry.chunks,
                        [&](uint64_t sequence) { scan_->excluded.insert(sequence); });
    }
    return CountOf(entry.chunks);
  };
  // What is behind damage in the database stays as it is.
  scan_->entries.Step(shard, visits_left, visit_object, visit_deleted).IgnoreError();
}

void BundleFinder::ScanChunks(const World& world, const Shard& shard, size_t& visits_left) {
  const ChunkTable& table = shard.chunks();
  const BundlePlanner::Candidate usual{world.policy.ProfileOfBucket(""), Generation(0),
                                       SteadyTime()};
  const uint64_t end = scan_->uniform ? scan_->end_sequence : shard.allocated_mark() + 1;
  table.ForEachWhole(scan_->next_sequence, end, [&](uint64_t sequence, const ChunkRecord& chunk) {
    const std::optional<Bundle> bundle = table.bundles().Of(sequence);
    if (bundle.has_value() && !bundle->IsLiveMember(bundle->IndexOf(sequence))) {
      world.planner.ExamineBundle(shard.id(), *bundle, world.now);
    } else if (scan_->uniform && chunk.length_bytes() < kCodedChunkBytesMin &&
               chunk.wanted_replicas() == world.policy.default_replicas() &&
               !scan_->excluded.contains(sequence) && !shard.drafts().Owns(sequence)) {
      world.planner.Add(shard, sequence, usual, world.now);
    }
    scan_->next_sequence = sequence + 1;
    return --visits_left > 0;
  });
  if (visits_left > 0) scan_.reset();
}

void BundlePace::OnRequests(uint64_t count, SteadyTime next_by) {
  uncounted_ += count;
  clients_until_ = std::max(clients_until_, next_by);
}

void BundlePace::Tick(SteadyTime now) {
  const double seconds = absl::ToDoubleSeconds(now - std::exchange(counted_at_, now));
  requests_per_second_ = (requests_per_second_ * kRequestRateSeconds +
                          static_cast<double>(std::exchange(uncounted_, 0))) /
                         (kRequestRateSeconds + seconds);
}

size_t BundlePace::Allowance(size_t in_flight, double yielding, SteadyTime now) {
  const size_t unused = kInFlightMax - std::min(in_flight, kInFlightMax);
  if (yielding <= 0 || now > clients_until_ || requests_per_second_ < kIdleRequestsPerSecond) {
    begun_ = 0;
    return unused;
  }
  if (begun_ > 0) {
    const absl::Duration taken = std::min(now - batch_began_, kBundleBatchTimeMax);
    if (in_flight > 0 && taken < kBundleBatchTimeMax) return 0;
    const double load = requests_per_second_ * absl::ToDoubleSeconds(taken) /
                        (kRequestsPerBundle * static_cast<double>(std::exchange(begun_, 0)));
    const double busy = std::min(load / kBusyLoad, 1.0);
    next_batch_ = now + taken * (kPausePerBundleBatchMax * busy * busy * yielding);
    batch_size_ = std::clamp<size_t>(
        taken < kBundleBatchTime ? batch_size_ * 2 : batch_size_ * 3 / 4, 4, kInFlightMax);
  }
  return now < next_batch_ ? 0 : std::min(unused, batch_size_);
}

}  // namespace ballast::master
