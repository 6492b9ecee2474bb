// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/erasure/bundle_finder.h"

#include <algorithm>

#include "common/types/objects/buckets.h"

namespace ballast::master {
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
