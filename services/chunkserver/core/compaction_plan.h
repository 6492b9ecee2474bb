// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "absl/types/span.h"

// Which container to compact next, and how much space to keep for that. Pure.

namespace ballast::chunkserver {

struct ContainerUsage {
  uint32_t number = 0;
  uint64_t file_bytes = 0;
  uint64_t live_bytes = 0;  // the sum of LiveBytes over its chunks
  bool active = false;      // records are appended to it
  bool indexed = false;     // sealed, with an intact header and index
  bool postponed = false;   // an attempt to empty it has recently left chunks behind
  bool large = false;       // it holds large records
};

// What a chunk takes in a sealed container: its record and its index entry.
uint64_t LiveBytes(uint64_t length_bytes);

struct CompactionLimits {
  uint64_t container_bytes = 0;  // at which containers are sealed
  uint64_t room_bytes = 0;       // available for copies, including the reserve
  bool short_of_space = false;
};

// In order of preference:
//  1. a container without chunks;
//  2. the one with the largest share of garbage, if that is half of it; or 1/32 of it while space
//     is short or garbage is more than 1/6 of all containers;
//  3. one that is neither active nor indexed, because it has to be scanned after every start; but not a
//     large one, which costs more to copy than to scan.
// A container is chosen only if its chunks fit into the room. The active one must also have garbage
// of 1/32 of a full container.
std::optional<ContainerUsage> PlanCompaction(absl::Span<const ContainerUsage> containers,
                                             const CompactionLimits& limits);

// The garbage of all containers that PlanCompaction would choose while space is short; otherwise 0.
uint64_t CompactingBytes(absl::Span<const ContainerUsage> containers,
                         const CompactionLimits& limits);

// The containers that have lost 1/16 of their live bytes between two samples, both ascending by number.
// Their other chunks are probably being deleted too, so that copying them would be wasted.
std::set<uint32_t> ShrinkingContainers(absl::Span<const ContainerUsage> before,
                                       absl::Span<const ContainerUsage> now);

// The size of the reserve. It is enough to compact any container while space is short, and at most
// 1/32 of the live bytes otherwise.
uint64_t PlanCompactionReserve(absl::Span<const ContainerUsage> containers,
                               const CompactionLimits& limits);

}  // namespace ballast::chunkserver
