// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "absl/functional/function_ref.h"
#include "services/master/maintenance/stripe_search.h"

// Decides what becomes of bundles that were formed after the metadata was backed up. To restored metadata their
// members lack replicas, and their parity is quarantined (docs/internals/formats/bundle.md). Pure.

namespace ballast::master {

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
