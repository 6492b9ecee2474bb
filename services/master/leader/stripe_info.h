// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "absl/functional/function_ref.h"
#include "protos/chunkserver_control_service.pb.h"
#include "protos/common.pb.h"
#include "services/master/metadata/chunk_table.h"

namespace ballast::master {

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
