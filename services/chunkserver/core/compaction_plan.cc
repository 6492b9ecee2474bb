// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/core/compaction_plan.h"

#include <algorithm>

#include "services/chunkserver/core/container_format.h"

namespace ballast::chunkserver {
namespace {

// The copies may fill one container and begin another.
constexpr uint64_t kCopyOverheadBytes = 2 * kContainerPrefixBytes;

uint64_t GarbageBytes(const ContainerUsage& container) {
  const uint64_t needed = container.live_bytes + kContainerPrefixBytes + kIndexTrailerBytes;
  return container.file_bytes - std::min(container.file_bytes, needed);
}

bool FitsIntoRoom(const ContainerUsage& container, const CompactionLimits& limits) {
  return container.live_bytes + kCopyOverheadBytes <= limits.room_bytes;
}

bool IsWorthCopying(const ContainerUsage& container, const CompactionLimits& limits) {
  return 32 * GarbageBytes(container) >=
         (container.active ? limits.container_bytes : container.file_bytes);
}

}  // namespace

uint64_t LiveBytes(uint64_t length_bytes) { return RecordBytes(length_bytes) + kIndexEntryBytes; }

std::optional<ContainerUsage> PlanCompaction(absl::Span<const ContainerUsage> containers,
                                             const CompactionLimits& limits) {
  uint64_t total_bytes = 0;
  uint64_t total_garbage_bytes = 0;
  std::optional<ContainerUsage> worst;
  std::optional<ContainerUsage> unindexed;
  for (const ContainerUsage& container : containers) {
    const uint64_t garbage = GarbageBytes(container);
    if (container.postponed) continue;
    if (container.live_bytes == 0 && (!container.active || garbage > 0)) return container;
    total_bytes += container.file_bytes;
    total_garbage_bytes += garbage;
    if (!FitsIntoRoom(container, limits)) continue;
    if (!container.active && !container.indexed && !container.large) unindexed = container;
    if (IsWorthCopying(container, limits) &&
        (!worst.has_value() ||
         garbage * worst->file_bytes > GarbageBytes(*worst) * container.file_bytes)) {
      worst = container;
    }
  }
  if (worst.has_value() && (limits.short_of_space || 6 * total_garbage_bytes > total_bytes ||
                            2 * GarbageBytes(*worst) >= worst->file_bytes)) {
    return worst;
  }
  return unindexed;
}

uint64_t CompactingBytes(absl::Span<const ContainerUsage> containers,
                         const CompactionLimits& limits) {
  if (!limits.short_of_space) return 0;
  uint64_t bytes = 0;
  for (const ContainerUsage& container : containers) {
    if (!container.postponed && FitsIntoRoom(container, limits) &&
        IsWorthCopying(container, limits)) {
      bytes += GarbageBytes(container);
    }
  }
  return bytes;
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
  const uint64_t wanted =
      limits.short_of_space ? live_bytes + kCopyOverheadBytes + step : live_bytes / 32;
  return std::min(wanted / step * step, limits.container_bytes + kCopyOverheadBytes);
}

}  // namespace ballast::chunkserver
