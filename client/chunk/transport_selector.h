// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "client/chunk/chunk_route.h"
#include "client/chunk/in_process_transport.h"
#include "client/chunk/local_io.h"
#include "client/chunk/network_transport.h"
#include "client/chunk/small_writes.h"

namespace ballast::client {

// Chooses the cheapest of three transports for each server: in process, same host, or network. Chunks of
// one block are sent in batches instead. The contracts are ChunkTransport's. Thread-safe.
class TransportSelector : public ChunkRoute {
 public:
  explicit TransportSelector(ChunkIoOptions options);

  absl::StatusOr<std::unique_ptr<ChunkUpload>> OpenWrite(const ChunkWriteRequest& request) override;
  absl::StatusOr<ChunkWriteResult> WriteChunk(const ChunkWriteRequest& request,
                                              ChunkSource source) override;
  absl::StatusOr<ChunkWriteResult> CopyChunk(const ChunkWriteRequest& request,
                                             const v1::CopyChunkRequest& from) override;
  std::vector<absl::StatusOr<v1::LinkChunksResponse>> LinkChunks(
      absl::Span<const LinkCall> calls) override;
  absl::StatusOr<ReadEnd> ContinueRead(const ChunkReadRequest& request, RangeReceiver& receiver,
                                       ChunkSink sink) override;
  bool IsLocal(const v1::ReplicaLocation& server) override { return same_host_.IsLocal(server); }

  const ChunkIoOptions& options() const { return options_; }

 private:
  // One transport for the whole chain.
  absl::StatusOr<std::unique_ptr<ChunkUpload>> OpenChain(const ChunkWriteRequest& request);
  absl::StatusOr<std::unique_ptr<ChunkUpload>> OpenOutsideProcess(const ChunkWriteRequest& request);
  absl::StatusOr<std::unique_ptr<ChunkUpload>> OpenSideBySide(const ChunkWriteRequest& request);
  absl::StatusOr<ChunkWriteResult> WriteInBatch(const ChunkWriteRequest& request,
                                                ChunkSource source);

  const ChunkIoOptions options_;
  BulkChannelPool channels_;
  const std::shared_ptr<BufferPool> buffers_;
  InProcessTransport in_process_;
  LocalIo same_host_;
  NetworkTransport network_;
  SmallWrites batches_;
};

}  // namespace ballast::client
