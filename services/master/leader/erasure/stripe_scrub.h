// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "common/base/steady_time.h"
#include "common/types/ids.h"
#include "protos/chunkserver_control_service.pb.h"
#include "protos/common.pb.h"
#include "services/master/fleet/replica_status.h"
#include "services/master/metadata/chunks/chunk_table.h"

namespace ballast::master {

class Leader;

// The part of the scrub that a single chunk server cannot do: it checks that the parity of each stripe
// matches its data, has a stripe that fails coded again, and stores missing labels. A bundle counts as
// a stripe, and its first parity as the chunk.
//
// One stripe is checked at a time, after repair and within the rate limit of rebalancing. Each shard has its
// turn at a fixed time of the scrub period, so a new leader needs no record of the position.
//
// Concurrency: everything on the executor.
class StripeScrub {
 public:
  explicit StripeScrub(Leader& leader) : leader_(leader) {}

  void Tick();
  // Checks the stripe of this fragment before others, once all its fragments can be read.
  void Suspect(ChunkHandle fragment);
  // The server that can check the chunk's stripe; none unless it has parity and all fragments can be read.
  std::optional<ServerIndex> CheckerOf(ChunkHandle chunk) const;
  // Sends the check, whose handle is the chunk's, and the labels. Returns the command's id; 0: none was sent.
  uint64_t Check(ChunkHandle chunk, v1::TrafficClass traffic);
  // The outcome of any Replicate command.
  void OnDerived(ChunkHandle handle, const absl::Status& status);

 private:
  void Schedule();
  std::optional<ChunkHandle> Next();
  // None if there is no such record, or if it has no parity.
  std::optional<PieceSet> CodedPiecesOf(ChunkHandle handle) const;
  void Step();
  // Has the stripe or bundle of this piece replaced. False if it is gone.
  bool Recode(ChunkHandle piece);
  // Forgets some that were replaced, and asks again for others, whose requests may have been dropped.
  void RevisitWrongParity();

  Leader& leader_;
  std::optional<uint64_t> turn_;  // of the wall clock, when it was last read
  std::set<ShardId> due_;
  ChunkHandle position_;  // the next to examine, if its shard is due
  std::set<ChunkHandle> suspects_;
  ChunkHandle next_wrong_;
  std::optional<ChunkHandle> running_;
  SteadyTime running_until_;
};

using ReadableReplicasOf =
    absl::FunctionRef<std::vector<v1::ReplicaLocation>(ChunkHandle, const ChunkRecord&)>;

// A chunk of `table` with the places where its fragments can be read. A replicated chunk is described as
// 1+0, with itself as the fragment.
v1::Stripe DescribeStripe(const ChunkTable& table, ChunkHandle chunk, ReadableReplicasOf readable);

v1::Bundle DescribeBundle(const ChunkTable& table, ShardId shard, const Bundle& bundle,
                          ReadableReplicasOf readable);

uint32_t CountReadableFragments(const v1::Stripe& stripe);

v1::StripeLabel LabelOf(ChunkHandle chunk, const v1::Stripe& stripe);

// The order to decode a chunk with every parity fragment of its stripe, and to compare the result with the
// chunk's checksum. It stores nothing.
v1::Command::Replicate ParityCheck(v1::Stripe stripe, v1::TrafficClass traffic);
// The same with the longest member of a bundle, which depends on every byte of the parity.
v1::Command::Replicate ParityCheck(v1::Bundle bundle, v1::TrafficClass traffic);

}  // namespace ballast::master
