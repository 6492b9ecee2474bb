// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "absl/algorithm/container.h"
#include "client/chunk/chunk_io.h"
#include "client/chunk/in_process_transport.h"

// Functions of release 0.3. ChunkIo::WriteChunk makes these choices itself.

namespace ballast::client {

// Returns nothing unless the request has its data in memory and a single server, which `write` accepts.
inline std::optional<absl::StatusOr<ChunkWriteResult>> WriteInProcess(
    const WriteOwnChunk& write, const ChunkWriteRequest& request) {
  ChunkIoOptions options;
  options.write_own_chunk = write;
  InProcessTransport transport(OwnServersOf(options), nullptr, [](const ChunkWriteRequest&) {
    return absl::UnimplementedError("the server is not in this process");
  });
  auto written = transport.WriteChunk(request, StringChunkSource(""));
  if (absl::IsUnimplemented(written.status())) return std::nullopt;
  return written;
}

// Returns nothing unless the request has `data` and `may_batch`, and servers both on this machine and
// elsewhere.
inline std::optional<absl::StatusOr<ChunkWriteResult>> WriteSplit(
    ChunkIo& io, const ChunkWriteRequest& request) {
  const auto is_local = [&](const v1::ReplicaLocation& server) { return io.IsLocal(server); };
  if (request.data == nullptr || !request.may_batch || absl::c_all_of(request.chain, is_local) ||
      absl::c_none_of(request.chain, is_local)) {
    return std::nullopt;
  }
  return io.WriteChunk(request, StringChunkSource({request.data.get(), request.length_hint_bytes}));
}

}  // namespace ballast::client
