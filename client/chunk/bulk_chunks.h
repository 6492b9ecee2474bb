// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "client/chunk/chunk_route.h"
#include "common/rpc/buffer_pool.h"
#include "common/rpc/bulk_dialer.h"

namespace ballast::client {

// Reads and writes with the bulk transport (docs/internals/protocols/bulk_transport.md). The contracts are
// ChunkIo's. Thread-safe; `options` outlives it.
class BulkChunks {
 public:
  explicit BulkChunks(const ChunkIoOptions& options);

  // Null if the server does not offer the transport. Requires: a chain of one server.
  absl::StatusOr<std::unique_ptr<ChunkUpload>> OpenWrite(const ChunkWriteRequest& request);
  // False if the server does not offer the transport. Requires: stored_only.
  absl::StatusOr<bool> Read(const ChunkReadRequest& request, RangeReceiver& receiver,
                            ChunkSink sink);

 private:
  class Call;
  class Upload;
  class Download;

  const ChunkIoOptions& options_;
  const std::shared_ptr<BufferPool> buffers_;
  BulkDialer dialer_;
};

}  // namespace ballast::client
