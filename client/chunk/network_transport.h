// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <utility>

#include "client/chunk/bulk_chunks.h"
#include "client/chunk/chunk_route.h"
#include "client/chunk/grpc_chunks.h"
#include "common/base/status_macros.h"

namespace ballast::client {

// Reaches every server: with the bulk transport where that applies, and otherwise with gRPC.
// Thread-safe; `options` and `channels` outlive it.
class NetworkTransport final : public ChunkRoute {
 public:
  NetworkTransport(const ChunkIoOptions& options, BulkChannelPool& channels,
                   std::shared_ptr<BufferPool> buffers)
      : uses_bulk_(options.bulk_transport),
        bulk_(options),
        grpc_(options, channels, std::move(buffers)) {}

  // A write that must wait for a slow server needs gRPC's pings, which tell slow from silent.
  bool PrefersBulk(const ChunkWriteRequest& request) const {
    return uses_bulk_ && request.leave_if_silent;
  }

  absl::StatusOr<std::unique_ptr<ChunkUpload>> OpenWrite(
      const ChunkWriteRequest& request) override {
    if (PrefersBulk(request) && request.chain.size() == 1) {
      ASSIGN_OR_RETURN(std::unique_ptr<ChunkUpload> upload, bulk_.OpenWrite(request));
      if (upload != nullptr) return upload;
    }
    return grpc_.OpenWrite(request);
  }

  absl::StatusOr<ReadEnd> ContinueRead(const ChunkReadRequest& request, RangeReceiver& receiver,
                                       ChunkSink sink) override {
    if (uses_bulk_ && request.stored_only) {
      ASSIGN_OR_RETURN(const bool complete, bulk_.Read(request, receiver, sink));
      if (complete) return ReadEnd::kComplete;
    }
    RETURN_IF_ERROR(grpc_.Read(request, receiver, sink));
    return ReadEnd::kComplete;
  }

  absl::StatusOr<ChunkWriteResult> CopyChunk(const ChunkWriteRequest& request,
                                             const v1::CopyChunkRequest& from) override {
    return grpc_.Copy(request, from);
  }

 private:
  const bool uses_bulk_;
  BulkChunks bulk_;
  GrpcChunks grpc_;
};

}  // namespace ballast::client
