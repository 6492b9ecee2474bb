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
    if (container.live_bytes + kCopyOverheadBytes > limits.room_bytes) continue;
    if (!container.active && !container.indexed && !container.large) unindexed = container;
    if (32 * garbage >= (container.active ? limits.container_bytes : container.file_bytes) &&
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
