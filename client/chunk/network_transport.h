// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "client/chunk/bulk_chunks.h"
#include "client/chunk/chunk_route.h"
#include "client/chunk/connection_slots.h"
#include "client/chunk/grpc_chunks.h"
#include "common/rpc/bulk_limits.h"

namespace ballast::client {

// Reaches every server: with the bulk transport where that applies, and otherwise with gRPC.
// With ChunkIoOptions::bulk_transport, requests of both kinds wait for a connection (BulkLimits).
// Thread-safe; `options` and `channels` outlive it.
class NetworkTransport final : public ChunkRoute {
 public:
  NetworkTransport(const ChunkIoOptions& options, BulkChannelPool& channels,
                   std::shared_ptr<BufferPool> buffers);

  // A write that must wait for a slow server needs gRPC's pings, which tell slow from silent.
  bool PrefersBulk(const ChunkWriteRequest& request) const {
    return uses_bulk_ && request.leave_if_silent;
  }

  absl::StatusOr<std::unique_ptr<ChunkUpload>> OpenWrite(const ChunkWriteRequest& request) override;

  absl::StatusOr<ReadEnd> ContinueRead(const ChunkReadRequest& request, RangeReceiver& receiver,
                                       ChunkSink sink) override;

  absl::StatusOr<ChunkWriteResult> CopyChunk(const ChunkWriteRequest& request,
                                             const v1::CopyChunkRequest& from) override {
    return grpc_.Copy(request, from);
  }

 private:
  struct Lanes {
    // A length of 0 is unknown.
    ConnectionSlots& For(uint64_t bytes) {
      return bytes > 0 && bytes <= kSmallTransferBytesMax ? small : large;
    }

    const BulkLimits limits = ProcessBulkLimits();
    ConnectionSlots small{limits.outgoing_max, limits.outgoing_per_server_max};
    ConnectionSlots large{limits.outgoing_max, limits.outgoing_per_server_max};
  };

  // Afterwards the request has a group, which holds the slots.
  absl::Status AcquireConnections(ChunkWriteRequest& request);

  const bool uses_bulk_;
  const OwnChunkServers* const own_servers_;
  // Separate, because the source of a write may be a read.
  Lanes reads_;
  Lanes writes_;
  BulkChunks bulk_;
  GrpcChunks grpc_;
};

}  // namespace ballast::client
