// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "absl/functional/function_ref.h"
#include "common/types/ids.h"
#include "protos/chunkserver_control_service.pb.h"
#include "protos/internal/master_log.pb.h"
#include "services/master/metadata/chunks/chunk_table.h"

namespace ballast::master {

// Finds the stripes to which chunks were converted after the metadata was backed up. To restored metadata such
// a chunk is lost, and its fragments are quarantined (docs/design/erasure.md). Pure.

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

struct FoundStripe {
  StripeLayout layout;
  std::vector<uint32_t> checksums;  // of the fragments
};

// None if the label is invalid.
std::optional<FoundStripe> StripeOfLabel(const v1::StripeLabel& label);

// The command that gives a chunk this stripe; none if too few of its fragments are strays.
std::optional<v1::master_log::Command> PlanAdoption(ShardId shard, uint64_t sequence,
                                                    const LostChunk& chunk,
                                                    const FoundStripe& found,
                                                    const std::map<uint64_t, Stray>& strays);

// The commands that give lost chunks of one shard a stripe that can be read. Fragments are recognized by
// their labels. The maps are by sequence.
std::vector<v1::master_log::Command> PlanAdoptions(ShardId shard,
                                                   std::map<uint64_t, LostChunk> lost,
                                                   const std::map<uint64_t, Stray>& strays);

// Decides what becomes of bundles that were formed after the metadata was backed up. To restored metadata their
// members lack replicas, and their parity is quarantined (common/types/chunks/FORMATS.md). Pure.

// What the disks hold of one shard. The keys and arguments are sequences.
struct BundleEvidence {
  const ChunkTable& table;
  const std::map<uint64_t, Stray>& strays;         // the chunks that are not in the table
  const std::map<uint64_t, v1::Bundle>& trailers;  // of those that are parity
  // Of a chunk in the table: a server with an intact replica, or 0.
  absl::FunctionRef<ServerIndex(uint64_t)> holder;
  // Of a chunk in the table: a server on which it is logged has reported that it has no replica.
  absl::FunctionRef<bool(uint64_t)> was_deleted;
};

// A bundle of which at least k pieces are present. A present piece has one replica, with only its server_index.
struct StrayBundle {
  v1::Bundle bundle;
  bool adoptable = false;            // otherwise a member is in another bundle, which stays
  std::vector<uint64_t> supersedes;  // as in FormBundle
  std::vector<uint32_t> lost;        // the indexes of the live members without a replica
};

// The bundles that can be adopted together, and others that can restore a lost member.
std::vector<StrayBundle> FindStrayBundles(ShardId shard, const BundleEvidence& evidence);

// What servers must compute. Before an adoption, that is a trial decode with all present parity and the checksum of
// each missing parity chunk. Otherwise it is a replica of each lost member. All have different indexes.
std::vector<v1::Command::Replicate> PlanDerivations(const StrayBundle& found);

// Requires: it is adoptable, and has the checksums of all parity chunks.
v1::master_log::Command AdoptionOf(const StrayBundle& found);

}  // namespace ballast::master
