// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/core/compaction_plan.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "services/chunkserver/core/container_format.h"

namespace ballast::chunkserver {
namespace {

// A container takes at most this part of the disk, so that compacting it takes little from writers.
constexpr uint64_t kContainersPerDiskMin = 256;
constexpr uint64_t kSealedBytesMin = MiB(2);  // of which the prefix is 1 %
// The copies may fill one container and begin another.
constexpr uint64_t kCopyOverheadBytes = 2 * kContainerPrefixBytes;
constexpr absl::Duration kIdleWindow = absl::Seconds(3);
constexpr uint64_t kIdleChangesMax = 3;       // in a window
constexpr size_t kPunchedContainersMax = 16;  // in a step
// Bounds the number of files, and the size of a file copy that does not keep holes.
constexpr uint64_t kLengthPerLiveByteMax = 16;

uint64_t GarbageBytes(const ContainerUsage& container) {
  const uint64_t needed = container.live_bytes + kContainerPrefixBytes + kIndexTrailerBytes;
  return container.disk_bytes() - std::min(container.disk_bytes(), needed);
}

bool FitsIntoRoom(const ContainerUsage& container, const CompactionLimits& limits) {
  return container.live_bytes + kCopyOverheadBytes <= limits.room_bytes;
}

// Whether at least one in `parts` of it is garbage.
bool HasGarbage(const ContainerUsage& container, const CompactionLimits& limits, uint64_t parts) {
  const uint64_t garbage = GarbageBytes(container);
  return parts * garbage >= container.disk_bytes() &&
         (!container.active || std::max<uint64_t>(parts, 32) * garbage >= limits.container_bytes);
}

// Undo can keep a busy disk short of space for good, and at 1/32 each freed byte costs 31 copied ones.
uint64_t GarbageParts(const CompactionLimits& limits) {
  if (limits.short_of_space) return limits.has_headroom && !limits.idle ? 8 : 32;
  if (limits.idle && limits.crowded) return 32;
  return limits.idle || limits.crowded ? 8 : 2;
}

bool IsEmptied(const ContainerUsage& container) {
  return !container.postponed && container.live_bytes == 0 &&
         (!container.active || GarbageBytes(container) > 0);
}

// Sealing it early would cost a file, and copying it would move records that are about to be trimmed.
bool IsLeftToFill(const ContainerUsage& container, const CompactionLimits& limits) {
  return container.active && !limits.idle && limits.has_headroom;
}

// Whether holes will free its garbage, now or once it is full.
bool AwaitsHoles(const ContainerUsage& container, const CompactionLimits& limits) {
  if (!limits.punches || container.holes == Holes::kCurrent) return false;
  if (IsLeftToFill(container, limits)) return true;
  const bool sealable = container.active && 2 * container.live_bytes >= limits.container_bytes;
  return container.live_bytes > 0 && (container.indexed || sealable) &&
         HasGarbage(container, limits,
                    limits.idle && container.holes == Holes::kOutdated ? 256 : 32);
}

bool IsMostlyHoles(const ContainerUsage& container) {
  return container.hole_bytes > kLengthPerLiveByteMax * container.live_bytes;
}

std::vector<ContainerUsage> WorthCompacting(absl::Span<const ContainerUsage> containers,
                                            const CompactionLimits& limits) {
  uint64_t total_bytes = 0;
  uint64_t total_garbage_bytes = 0;
  for (const ContainerUsage& container : containers) {
    if (container.postponed) continue;
    total_bytes += container.disk_bytes();
    if (!AwaitsHoles(container, limits)) total_garbage_bytes += GarbageBytes(container);
  }
  const bool uses_credit = limits.idle && 512 * total_garbage_bytes > total_bytes;
  const auto parts = [&](const ContainerUsage& container) -> uint64_t {
    if (uses_credit && container.live_bytes <= limits.credit_bytes) {
      return container.hole_bytes > 0 ? 32 : 256;  // the pages around holes are about 1/50
    }
    if (6 * total_garbage_bytes > total_bytes) return 32;
    return IsLeftToFill(container, limits) ? 2 : GarbageParts(limits);
  };
  std::vector<ContainerUsage> worth;
  for (const ContainerUsage& container : containers) {
    if (IsEmptied(container) ||
        (!container.postponed && FitsIntoRoom(container, limits) &&
         (HasGarbage(container, limits, parts(container)) || IsMostlyHoles(container)))) {
      worth.push_back(container);
    }
  }
  return worth;
}

}  // namespace

uint64_t PlanContainerBytes(uint64_t capacity_bytes, uint64_t container_bytes, bool large) {
  return std::clamp<uint64_t>(
      capacity_bytes / kContainersPerDiskMin, std::min(container_bytes, kSealedBytesMin),
      container_bytes * (large ? kLargeContainerBytesMax / kContainerBytesMax : 1));
}

uint64_t SumGarbageBytes(absl::Span<const ContainerUsage> containers) {
  uint64_t bytes = 0;
  for (const ContainerUsage& container : containers) bytes += GarbageBytes(container);
  return bytes;
}

uint64_t LiveBytes(uint64_t length_bytes) {
  return NextRecordOffset(RecordBytes(length_bytes), length_bytes) + kIndexEntryBytes;
}

void CompactionCredit::Observe(SteadyTime now, uint64_t changes, uint64_t deleted_bytes) {
  bytes_ += kCopiedPerDeleted * (deleted_bytes - deleted_bytes_);
  deleted_bytes_ = deleted_bytes;
  const bool busy = changes - changes_ > kIdleChangesMax;
  if (busy || now - since_ >= kIdleWindow) {
    idle_ = !busy;
    since_ = now;
    changes_ = changes;
  }
}

void CompactionCredit::Spend(uint64_t copied_bytes) { bytes_ -= std::min(bytes_, copied_bytes); }

std::vector<uint32_t> PlanHoles(absl::Span<const ContainerUsage> containers,
                                const CompactionLimits& limits) {
  std::vector<std::pair<uint64_t, uint32_t>> due;  // garbage and number
  for (const ContainerUsage& container : containers) {
    if (!container.postponed && AwaitsHoles(container, limits) &&
        !IsLeftToFill(container, limits)) {
      due.emplace_back(GarbageBytes(container), container.number);
    }
  }
  std::vector<uint32_t> numbers(std::min(due.size(), kPunchedContainersMax));
  std::ranges::partial_sort(due, due.begin() + std::ssize(numbers), std::greater());
  for (size_t i = 0; i < numbers.size(); ++i) numbers[i] = due[i].second;
  return numbers;
}

std::optional<ContainerUsage> PlanCompaction(absl::Span<const ContainerUsage> containers,
                                             const CompactionLimits& limits) {
  std::optional<ContainerUsage> unindexed;
  for (const ContainerUsage& container : containers) {
    if (IsEmptied(container)) return container;
    if (container.postponed || !FitsIntoRoom(container, limits)) continue;
    if (!container.active && !container.indexed && !container.large) unindexed = container;
  }
  std::optional<ContainerUsage> worst;
  for (const ContainerUsage& container : WorthCompacting(containers, limits)) {
    if (AwaitsHoles(container, limits)) continue;
    if (!worst.has_value() || GarbageBytes(container) * worst->disk_bytes() >
                                  GarbageBytes(*worst) * container.disk_bytes()) {
      worst = container;
    }
  }
  return worst.has_value() ? worst : unindexed;
}

uint64_t CompactingBytes(absl::Span<const ContainerUsage> containers,
                         const CompactionLimits& limits) {
  if (!limits.short_of_space && !limits.crowded) return 0;
  CompactionLimits when_idle = limits;
  when_idle.idle = true;
  return SumGarbageBytes(WorthCompacting(containers, when_idle));
}

std::set<uint32_t> ShrinkingContainers(absl::Span<const ContainerUsage> before,
                                       absl::Span<const ContainerUsage> now) {
  std::set<uint32_t> shrinking;
  for (const ContainerUsage& container : now) {
    while (!before.empty() && before.front().number < container.number) before.remove_prefix(1);
    if (!before.empty() && before.front().number == container.number &&
        16 * container.live_bytes < 15 * before.front().live_bytes) {
      shrinking.insert(container.number);
    }
  }
  return shrinking;
}

uint64_t PlanCompactionReserve(absl::Span<const ContainerUsage> containers,
                               const CompactionLimits& limits) {
  uint64_t live_bytes = 0;
  for (const ContainerUsage& container : containers) live_bytes += container.live_bytes;
  if (live_bytes == 0) return 0;
  // The size changes in steps, because each change costs a sync.
  const uint64_t step = limits.container_bytes / 32;
  const uint64_t wanted = limits.short_of_space ? live_bytes + kCopyOverheadBytes + step
                                                : live_bytes / (limits.ample_space ? 512 : 32);
  return std::min(wanted / step * step, limits.container_bytes + kCopyOverheadBytes);
}

}  // namespace ballast::chunkserver
