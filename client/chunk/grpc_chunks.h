// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <utility>

#include "client/chunk/chunk_route.h"
#include "common/env/semaphore.h"
#include "common/rpc/buffer_pool.h"
#include "common/rpc/bulk_channel.h"

namespace ballast::client {

// The streams and copies of the ChunkData service, which every chunk server has. The contracts are
// ChunkIo's. Thread-safe; `options` and `channels` outlive it.
class GrpcChunks {
 public:
  GrpcChunks(const ChunkIoOptions& options, BulkChannelPool& channels,
             std::shared_ptr<BufferPool> buffers)
      : options_(options), channels_(channels), buffers_(std::move(buffers)) {}

  std::unique_ptr<ChunkUpload> OpenWrite(const ChunkWriteRequest& request);
  absl::Status Read(const ChunkReadRequest& request, RangeReceiver& receiver, ChunkSink sink);
  absl::StatusOr<ChunkWriteResult> Copy(const ChunkWriteRequest& request,
                                        const v1::CopyChunkRequest& from);

 private:
  // Copies cost their caller nothing, so nothing else would hold it back.
  static constexpr unsigned kCopiesMax = 16;

  class Upload;
  struct Begun;
  Begun Begin(const std::string& address, const char* method, absl::Duration timeout,
              const grpc::ByteBuffer& first, bool last, absl::Span<const std::string> watched);

  const ChunkIoOptions& options_;
  BulkChannelPool& channels_;
  const std::shared_ptr<BufferPool> buffers_;
  Semaphore copies_{kCopiesMax};  // that may still begin
};

}  // namespace ballast::client
