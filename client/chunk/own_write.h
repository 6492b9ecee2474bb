// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "absl/status/statusor.h"
#include "client/chunk/chunk_io.h"

namespace ballast::client {

// As ChunkIo::WriteChunk, by a function call and without a copy. Returns nothing unless the request has
// its data in memory and a single server, which is in this process. A disk that hangs is given a minute,
// unless the request has leave_if_silent.
std::optional<absl::StatusOr<ChunkWriteResult>> WriteInProcess(const WriteOwnChunk& write,
                                                               const ChunkWriteRequest& request);

}  // namespace ballast::client
