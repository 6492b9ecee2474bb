// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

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
// unambiguous, and too unlikely to be a coincidence.
std::vector<v1::master_log::Command> PlanAdoptions(ShardId shard,
                                                   const std::map<uint64_t, LostChunk>& lost,
                                                   const std::map<uint64_t, Stray>& strays);

}  // namespace ballast::master
