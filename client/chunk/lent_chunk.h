// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "client/chunk/chunk_route.h"
#include "common/rpc/buffer_pool.h"
#include "common/types/local_chunk.h"

namespace ballast::client {

// Reads a range from the file that a server on this machine has lent, as far as it is in memory: a file
// has no time limit, so the disk is left to the server. Errors are the sink's.
// Requires: `receiver` has nothing yet.
absl::StatusOr<ChunkRoute::ReadEnd> ReadLentChunk(const LocalChunk& chunk,
                                                  const ChunkReadRequest& request,
                                                  BufferPool& buffers, RangeReceiver& receiver,
                                                  ChunkSink sink);

}  // namespace ballast::client
