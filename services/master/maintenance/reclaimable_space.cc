// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/reclaimable_space.h"

#include <algorithm>
#include <cmath>
#include <set>
#include <vector>

#include "common/base/byte_units.h"
#include "services/master/metadata/history/deleted_entries.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {
namespace {

constexpr uint64_t kDoomedChunksSampled = 2048;
// More than the writes in flight to one disk.
constexpr uint64_t kExhaustedBytesMax = MiB(256);
constexpr uint64_t kWorthWaitingOneIn = 16;

using ServerWeights = std::map<ServerIndex, double>;

// At least 1. Requires: whole > 0.
uint64_t SamplesFor(uint64_t part, uint64_t whole, uint64_t samples) {
  return 1 + static_cast<uint64_t>(static_cast<double>(samples) * static_cast<double>(part) /
                                   static_cast<double>(whole));
}

// Of the entries that give way: all, or up to `count` that are spread over the due times.
std::vector<const DoomedEntry*> SampleDoomed(const DoomedList& list, uint64_t count) {
  const uint64_t first_ms = list.first_grace_due_ms();
  const uint64_t last_ms = list.last_grace_due_ms();
  const uint64_t step_ms =
      list.size() - list.retained_count() <= count ? 0 : (last_ms - first_ms) / count;
  std::vector<const DoomedEntry*> sample;
  for (auto it = list.entries().lower_bound({first_ms, Generation()});
       it != list.entries().end() && it->second.due_ms <= last_ms && sample.size() < count;) {
    if (GivesWay(it->second) && DoomedList::DiskBytes(it->second) > 0)
      sample.push_back(&it->second);
    const uint64_t next_ms = first_ms + step_ms * sample.size();
    it = next_ms > it->second.due_ms ? list.entries().lower_bound({next_ms, Generation()})
                                     : std::next(it);
  }
  return sample;
}

void WeighHolders(const Shard& shard, uint64_t sequence, double factor, ServerWeights& weights) {
  const ChunkTable& table = shard.chunks();
  const auto stripe = table.GetChunk(sequence)->stripe();
  const uint64_t end = stripe.has_value() ? stripe->end() : sequence + 1;
  for (uint64_t stored = stripe.has_value() ? stripe->first : sequence; stored < end; ++stored) {
    if (shard.IsQuarantined(stored)) continue;  // it stays until it is purged
    const ChunkRecord record = *table.Get(stored);
    for (const ServerIndex server : record.LoggedServers())
      weights[server] += factor * record.length_bytes();
  }
}

void AddDeletedBytes(const Shard& shard, uint64_t samples, std::map<ServerIndex, uint64_t>& bytes) {
  const std::vector<const DoomedEntry*> entries = SampleDoomed(shard.doomed(), samples);
  uint64_t sampled_bytes = 0;
  for (const DoomedEntry* const entry : entries) sampled_bytes += DoomedList::DiskBytes(*entry);
  ServerWeights weights;
  for (const DoomedEntry* const entry : entries) {
    const uint64_t chunks = CountOf(entry->chunks);
    const uint64_t taken =
        std::min(chunks, SamplesFor(DoomedList::DiskBytes(*entry), sampled_bytes, samples));
    ForEachInRuns(entry->chunks, 0, taken, [&](uint64_t /*position*/, uint64_t sequence) {
      WeighHolders(shard, sequence, static_cast<double>(chunks) / static_cast<double>(taken),
                   weights);
    });
  }
  for (const auto& [server, weight] : weights) {
    bytes[server] += static_cast<uint64_t>(
        std::llround(weight * static_cast<double>(shard.doomed().disk_bytes()) /
                     static_cast<double>(sampled_bytes)));
  }
}

// Whether a write gets more disks or domains if those with 1/`one_in` of a headroom to reclaim join the `usable` ones.
bool ReclaimingWidens(absl::Span<const DiskSpace> disks, size_t width, uint64_t one_in,
                      absl::FunctionRef<bool(const DiskSpace&)> usable) {
  const auto spread = [&](bool reclaimed) {
    size_t count = 0;
    std::set<absl::string_view> domains;
    for (const DiskSpace& disk : disks) {
      const bool has_enough =
          disk.deleted_bytes + disk.compacting_bytes > HeadroomBytes(disk.capacity_bytes) / one_in;
      if (!usable(disk) && !(reclaimed && has_enough)) continue;
      ++count;
      if (domains.size() < width) domains.insert(disk.domain);
    }
    return std::min(count, width) + domains.size();
  };
  return spread(true) > spread(false);
}

}  // namespace

std::map<ServerIndex, uint64_t> EstimateDeletedBytes(const MasterMachine& machine) {
  const uint64_t total = machine.SumDoomed().disk_bytes;
  std::map<ServerIndex, uint64_t> bytes;
  machine.ForEachShard([&](const Shard& shard) {
    const uint64_t own = shard.doomed().disk_bytes();
    if (!shard.serving() || own == 0) return;
    AddDeletedBytes(shard, SamplesFor(own, total, kDoomedChunksSampled), bytes);
  });
  return bytes;
}

HeadroomPlan PlanHeadroom(absl::Span<const DiskSpace> disks, size_t width) {
  HeadroomPlan plan;
  plan.exhausted = ReclaimingWidens(disks, width, kWorthWaitingOneIn, [](const DiskSpace& disk) {
    return disk.free_bytes >= std::min(HeadroomBytes(disk.capacity_bytes) / 2, kExhaustedBytesMax);
  });
  // If compaction does not keep up, more garbage makes it copy less for each byte that it frees.
  const bool lacks_headroom =
      plan.exhausted || ReclaimingWidens(disks, width, 1, [](const DiskSpace& disk) {
        return disk.free_bytes + disk.compacting_bytes >= HeadroomBytes(disk.capacity_bytes);
      });
  const bool helps = std::any_of(disks.begin(), disks.end(), [](const DiskSpace& disk) {
    const uint64_t headroom = HeadroomBytes(disk.capacity_bytes);
    return disk.free_bytes < headroom && disk.deleted_bytes > headroom / kWorthWaitingOneIn;
  });
  if (!lacks_headroom || !helps) return plan;
  for (const DiskSpace& disk : disks) {
    plan.reclaim_bytes +=
        std::min(HeadroomBytes(disk.capacity_bytes), disk.deleted_bytes / (plan.exhausted ? 1 : 2));
  }
  return plan;
}

uint64_t WorkingSpaceBytes(uint64_t capacity_bytes) {
  return std::min(capacity_bytes / 64, MiB(8));
}

HeadroomPlan PlanBundleHeadroom(absl::Span<const DiskSpace> disks, uint64_t bundling_bytes) {
  DiskSpace all;
  uint64_t wanted = 0;
  uint64_t working = 0;
  for (const DiskSpace& disk : disks) {
    all.free_bytes += disk.free_bytes;
    all.deleted_bytes += disk.deleted_bytes;
    all.compacting_bytes += disk.compacting_bytes;
    wanted += 2 * HeadroomBytes(disk.capacity_bytes);
    working += WorkingSpaceBytes(disk.capacity_bytes);
  }
  HeadroomPlan plan;
  // A backlog would take the place of garbage, which makes compaction slower and the backlog longer.
  plan.exhausted = all.free_bytes < working + std::min(bundling_bytes, 2 * working) &&
                   bundling_bytes + all.compacting_bytes > working / kWorthWaitingOneIn;
  // Garbage counts half: the more of it may stay, the less compaction copies.
  const uint64_t slack =
      all.free_bytes + (plan.exhausted ? 0 : bundling_bytes + all.compacting_bytes / 2);
  if (slack < wanted && all.deleted_bytes > wanted / 2 / kWorthWaitingOneIn)
    plan.reclaim_bytes = std::min(all.deleted_bytes, wanted - slack);
  return plan;
}

void HideFullDisks(absl::Span<PlacementCandidate> candidates, size_t width,
                   absl::FunctionRef<bool(const PlacementCandidate&)> is_full) {
  if (std::none_of(candidates.begin(), candidates.end(), is_full)) return;
  const auto spread = [&](bool all) {
    size_t count = 0;
    std::set<absl::string_view> domains;
    std::set<absl::string_view> zones;
    for (const PlacementCandidate& disk : candidates) {
      if (!all && (disk.avoid || disk.avoid_machine || is_full(disk))) continue;
      ++count;
      if (domains.size() < width) domains.insert(disk.domain);
      if (zones.size() < width) zones.insert(disk.zone);
    }
    return std::min(count, width) + domains.size() + zones.size();
  };
  if (spread(false) < spread(true)) return;
  for (PlacementCandidate& disk : candidates) {
    if (is_full(disk)) disk.free_bytes = 0;
  }
}

}  // namespace ballast::master
