// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "client/chunk/chunk_route.h"
#include "common/rpc/bulk/buffer_pool.h"
#include "common/types/chunks/local_chunk.h"

namespace ballast::client {

// Chunks of servers in this process, read from the page cache, into which the server first loads what is
// missing, and written by a function call without a copy. A write needs `data` and a single server, and gives
// a disk that hangs a minute, unless the request has leave_if_silent. Thread-safe.
class InProcessTransport final : public ChunkRoute {
 public:
  using OpenUpload =
      std::function<absl::StatusOr<std::unique_ptr<ChunkUpload>>(const ChunkWriteRequest&)>;

  // `servers` may be null. `otherwise` gets the writes that a server does not accept this way.
  InProcessTransport(const OwnChunkServers* servers, std::shared_ptr<BufferPool> buffers,
                     OpenUpload otherwise)
      : servers_(servers), buffers_(std::move(buffers)), otherwise_(std::move(otherwise)) {}

  bool has_servers() const { return servers_ != nullptr; }

  absl::StatusOr<ReadEnd> ContinueRead(const ChunkReadRequest& request, RangeReceiver& receiver,
                                       ChunkSink sink) override;
  absl::StatusOr<std::unique_ptr<ChunkUpload>> OpenWrite(const ChunkWriteRequest& request) override;
  // Null if the server is not in this process, or does not accept the call this way.
  StartedLinks StartLinks(const LinkCall& call) const;

 private:
  class Upload;

  const OwnChunkServers* const servers_;
  const std::shared_ptr<BufferPool> buffers_;
  const OpenUpload otherwise_;
};

// Reads a range from the file that a server on this machine has lent, as far as it is in memory: a file
// has no time limit, so the disk is left to the server. Errors are the sink's.
// Requires: `receiver` has nothing yet.
absl::StatusOr<ChunkRoute::ReadEnd> ReadLentChunk(const LocalChunk& chunk,
                                                  const ChunkReadRequest& request,
                                                  BufferPool& buffers, RangeReceiver& receiver,
                                                  ChunkSink sink);

}  // namespace ballast::client
