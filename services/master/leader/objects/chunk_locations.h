// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/statusor.h"
#include "services/master/leader/objects/placement_view.h"

// Where each kind of reader is sent for a chunk (docs/design/erasure.md#reading). Pure.
namespace ballast::master {

// As in GetObjectRequest.
struct ReaderAbilities {
  bool with_stripes = false;
  bool with_content = false;
};

// Fills all of `info` but the position and offset. For one reader, a chunk always has the same handle.
// Requires: `table` has the chunk.
void LocateChunk(const ChunkTable& table, ChunkHandle chunk, const PlacementView& view,
                 ReaderAbilities reader, v1::ChunkInfo& info);

// ChunkServerControl.FindStripe.
absl::StatusOr<v1::Stripe> DescribeForAssembler(const ChunkTable& table, ChunkHandle chunk,
                                                bool for_view, const PlacementView& view);

}  // namespace ballast::master
