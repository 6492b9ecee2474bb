// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "absl/functional/function_ref.h"
#include "common/types/ids.h"
#include "protos/chunkserver_control_service.pb.h"
#include "protos/master_log.pb.h"
#include "services/master/metadata/chunk_table.h"

// Finds the stripes to which chunks were converted after the metadata was backed up. To restored metadata such
// a chunk is lost, and its fragments are quarantined (docs/internals/protocols/stripes.md). Pure.

namespace ballast::master {

struct LostChunk {
  ChunkFacts facts;
  uint64_t first_fragment = 0;  // of its present layout; 0: it has replicas
};

// The chunks with sequences in [begin, end) that have no replica, and cannot be decoded from a stripe or
// bundle. Parity chunks and dead members are not included.
// `is_stored` takes the sequence of a replicated chunk or of a fragment.
std::map<uint64_t, LostChunk> FindLostChunks(const ChunkTable& table, uint64_t begin, uint64_t end,
                                             absl::FunctionRef<bool(uint64_t)> is_stored);

// An intact, quarantined handle.
struct Stray {
  uint32_t length_bytes = 0;
  uint32_t crc32c = 0;
  std::vector<ServerIndex> servers;
  std::optional<v1::StripeLabel> label = std::nullopt;
};

// The commands that give lost chunks of one shard a stripe that can be read. The maps are by sequence.
//
// Fragments are recognized by their labels. Those of release 0.3 have none: all their data fragments and one
// parity fragment must be present, with the chunk's length and checksum. Such a match is used only if it is
// unambiguous, too unlikely to be a coincidence, and followed by a handle that is not a stray: a conversion
// leaves that one unused, and an adoption releases it from quarantine.
std::vector<v1::master_log::Command> PlanAdoptions(ShardId shard,
                                                   const std::map<uint64_t, LostChunk>& lost,
                                                   const std::map<uint64_t, Stray>& strays);

}  // namespace ballast::master
