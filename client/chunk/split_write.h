// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "absl/status/statusor.h"
#include "client/chunk/chunk_io.h"

namespace ballast::client {

// As ChunkIo::WriteChunk, for a chain with some servers on this machine and some elsewhere: the former get
// the data directly, while a chain of the others gets it over the network. That saves a hop. Returns
// nothing for other chains, and unless the request has `data` and `may_batch`.
std::optional<absl::StatusOr<ChunkWriteResult>> WriteSplit(ChunkIo& io,
                                                           const ChunkWriteRequest& request);

}  // namespace ballast::client
