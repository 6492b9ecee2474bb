// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "absl/types/span.h"
#include "common/base/byte_units.h"
#include "common/base/steady_time.h"

// Where to punch holes, which container to compact next, and how much space to keep for that. Pure.

namespace ballast::chunkserver {

// Shorter holes would fragment the free space, and leave most of their garbage in partly used pages.
inline constexpr uint64_t kPunchedBytesMin = KiB(32);

// Whether a container has all the holes that its deleted records allow.
enum class Holes : uint8_t {
  kCurrent,
  kUnknown,   // it was found on the disk
  kOutdated,  // a record of at least kPunchedBytesMin has been deleted
};

struct ContainerUsage {
  uint32_t number = 0;
  uint64_t file_bytes = 0;
  uint64_t live_bytes = 0;  // the sum of LiveBytes over its chunks
  bool active = false;      // records are appended to it
  bool indexed = false;     // sealed, with an intact header and index
  bool postponed = false;   // an attempt to empty it has recently left chunks behind
  bool large = false;       // it holds large records
  Holes holes = Holes::kCurrent;
  uint64_t hole_bytes = 0;  // hole_bytes <= file_bytes

  uint64_t disk_bytes() const { return file_bytes - hole_bytes; }
};

// What a chunk takes in a sealed container: its record with padding, and its index entry.
uint64_t LiveBytes(uint64_t length_bytes);

// What compacting all of them would free.
uint64_t SumGarbageBytes(absl::Span<const ContainerUsage> containers);

// The size at which a new container is sealed. `container_bytes`: as in PackingOptions.
uint64_t PlanContainerBytes(uint64_t capacity_bytes, uint64_t container_bytes, bool large);

struct CompactionLimits {
  uint64_t container_bytes = 0;  // at which containers are sealed
  uint64_t room_bytes = 0;       // available for copies, including the reserve
  bool short_of_space = false;
  bool crowded = false;       // the disk is more than about 4/5 full
  bool idle = false;          // see CompactionCredit
  uint64_t credit_bytes = 0;  // likewise
  bool ample_space = false;   // the disk is unlikely to fill before the reserve can grow
  bool has_headroom = false;  // writes can go on for a while, even if space is short
  bool punches = false;       // holes are believed to free space on this file system
};

// Bounds the write amplification of an idle disk: each deleted byte pays for copying kCopiedPerDeleted.
// So little garbage stays after many deletes, and a few deletes do not rewrite a large disk.
class CompactionCredit {
 public:
  static constexpr uint64_t kCopiedPerDeleted = 4;

  // Both counts are totals. `changes`: chunks written or deleted.
  void Observe(SteadyTime now, uint64_t changes, uint64_t deleted_bytes);
  void Spend(uint64_t copied_bytes);

  // Whether the last few seconds had next to no changes.
  bool idle() const { return idle_; }
  uint64_t bytes() const { return bytes_; }

 private:
  SteadyTime since_;
  uint64_t changes_ = 0;  // at since_
  uint64_t deleted_bytes_ = 0;
  uint64_t bytes_ = 0;
  bool idle_ = false;
};

// The containers to punch holes in, which costs no copying: a few, with the most garbage first. They have
// 1/32 of garbage, or 1/256 after a delete on an idle disk. Only sealed containers get holes, because a
// scan takes a missing record header for damage. An active one is to be sealed first. It is chosen only
// if it has half a container of live records, and the disk is idle or lacks headroom.
std::vector<uint32_t> PlanHoles(absl::Span<const ContainerUsage> containers,
                                const CompactionLimits& limits);

// The container whose garbage to free by copying. None that awaits holes is chosen.
//
// In order of preference:
//  1. a container without chunks;
//  2. the one with the largest share of garbage, if that is at least
//       1/2;
//       1/8 on a disk that is idle or crowded;
//       1/32 on one that is both, is short of space without headroom, or has more than 1/6 of garbage in all;
//       1/256 on an idle one with more than 1/512 of garbage in all, if the credit covers its chunks
//       and it has no holes;
//     or one whose holes are 16 times as long as its live records;
//  3. one that is neither active nor indexed, because it has to be scanned after every start; but not a
//     large one, which costs more to copy than to scan.
// A container is chosen only if its chunks fit into the room. An active one must also have garbage
// of 1/32 of a full container, or 1/256 by the last rule. Its chunks may be about to be trimmed, so on
// a busy disk with headroom 1/8 is not enough.
std::optional<ContainerUsage> PlanCompaction(absl::Span<const ContainerUsage> containers,
                                             const CompactionLimits& limits);

// The garbage of all containers that PlanCompaction would choose if the disk were idle, as it is when
// writers wait. 0 unless the disk is crowded or short of space.
uint64_t CompactingBytes(absl::Span<const ContainerUsage> containers,
                         const CompactionLimits& limits);

// The containers that have lost 1/16 of their live bytes between two samples, both ascending by number.
// Their other chunks are probably being deleted too, so that copying them would be wasted.
std::set<uint32_t> ShrinkingContainers(absl::Span<const ContainerUsage> before,
                                       absl::Span<const ContainerUsage> now);

// The size of the reserve. It is enough to compact any container while space is short, and at most
// 1/32 of the live bytes otherwise; 1/512 while space is ample.
uint64_t PlanCompactionReserve(absl::Span<const ContainerUsage> containers,
                               const CompactionLimits& limits);

}  // namespace ballast::chunkserver
