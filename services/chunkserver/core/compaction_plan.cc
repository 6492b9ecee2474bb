// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/core/compaction_plan.h"

#include <algorithm>

#include "services/chunkserver/core/container_format.h"

namespace ballast::chunkserver {
namespace {

// The copies may fill one container and begin another.
constexpr uint64_t kCopyOverheadBytes = 2 * kContainerPrefixBytes;
constexpr absl::Duration kIdleWindow = absl::Seconds(3);
constexpr uint64_t kIdleChangesMax = 3;  // in a window

uint64_t GarbageBytes(const ContainerUsage& container) {
  const uint64_t needed = container.live_bytes + kContainerPrefixBytes + kIndexTrailerBytes;
  return container.file_bytes - std::min(container.file_bytes, needed);
}

bool FitsIntoRoom(const ContainerUsage& container, const CompactionLimits& limits) {
  return container.live_bytes + kCopyOverheadBytes <= limits.room_bytes;
}

// Whether at least one in `parts` of it is garbage.
bool HasGarbage(const ContainerUsage& container, const CompactionLimits& limits, uint64_t parts) {
  const uint64_t garbage = GarbageBytes(container);
  return parts * garbage >= container.file_bytes &&
         (!container.active || std::max<uint64_t>(parts, 32) * garbage >= limits.container_bytes);
}

// Undo can keep a busy disk short of space for good, and at 1/32 each freed byte costs 31 copied ones.
uint64_t GarbageParts(const CompactionLimits& limits) {
  if (limits.short_of_space) return limits.has_headroom && !limits.idle ? 8 : 32;
  if (limits.idle && limits.crowded) return 32;
  return limits.idle || limits.crowded ? 8 : 2;
}

}  // namespace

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

std::optional<ContainerUsage> PlanCompaction(absl::Span<const ContainerUsage> containers,
                                             const CompactionLimits& limits) {
  uint64_t total_bytes = 0;
  uint64_t total_garbage_bytes = 0;
  for (const ContainerUsage& container : containers) {
    const uint64_t garbage = GarbageBytes(container);
    if (container.postponed) continue;
    if (container.live_bytes == 0 && (!container.active || garbage > 0)) return container;
    total_bytes += container.file_bytes;
    total_garbage_bytes += garbage;
  }
  const uint64_t parts = 6 * total_garbage_bytes > total_bytes ? 32 : GarbageParts(limits);
  const bool uses_credit = limits.idle && 512 * total_garbage_bytes > total_bytes;
  std::optional<ContainerUsage> worst;
  std::optional<ContainerUsage> unindexed;
  for (const ContainerUsage& container : containers) {
    if (container.postponed || !FitsIntoRoom(container, limits)) continue;
    if (!container.active && !container.indexed && !container.large) unindexed = container;
    const bool covered = uses_credit && container.live_bytes <= limits.credit_bytes;
    if (HasGarbage(container, limits, covered ? 256 : parts) &&
        (!worst.has_value() || GarbageBytes(container) * worst->file_bytes >
                                   GarbageBytes(*worst) * container.file_bytes)) {
      worst = container;
    }
  }
  return worst.has_value() ? worst : unindexed;
}

uint64_t CompactingBytes(absl::Span<const ContainerUsage> containers,
                         const CompactionLimits& limits) {
  if (!limits.short_of_space) return 0;
  uint64_t bytes = 0;
  for (const ContainerUsage& container : containers) {
    if (!container.postponed && FitsIntoRoom(container, limits) &&
        HasGarbage(container, limits, GarbageParts(limits))) {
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
  const uint64_t wanted = limits.short_of_space ? live_bytes + kCopyOverheadBytes + step
                                                : live_bytes / (limits.ample_space ? 512 : 32);
  return std::min(wanted / step * step, limits.container_bytes + kCopyOverheadBytes);
}

}  // namespace ballast::chunkserver
