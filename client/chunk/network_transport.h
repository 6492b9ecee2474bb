// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "client/chunk/chunk_route.h"
#include "common/env/semaphore.h"
#include "common/rpc/bulk/buffer_pool.h"
#include "common/rpc/bulk/bulk_channel.h"
#include "common/rpc/bulk/bulk_dialer.h"
#include "common/rpc/rpc_limits.h"

namespace ballast::client {

// Limits the connections that are in use, for each server and in all.
//
// A request gets all its slots at once or none, so requests cannot deadlock. One that waits for a slow
// server does not delay those for other servers, and the oldest is never overtaken for its own slots.
// A request for more than the total runs alone. Thread-safe; outlives its slots.
class ConnectionSlots {
 public:
  ConnectionSlots(size_t total_max, size_t per_server_max)
      : total_max_(total_max), per_server_max_(per_server_max) {}

  // Waits for a slot for each address. They are held until the result is destroyed.
  //   RESOURCE_EXHAUSTED / OVERLOADED   the timeout has passed
  absl::StatusOr<std::shared_ptr<void>> Acquire(std::vector<std::string> addresses,
                                                absl::Duration timeout);

  size_t waiting() const;

 private:
  struct Claim;

  bool Fits(const Claim& claim) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Add(const Claim& claim) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Subtract(const Claim& claim) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void GrantWaiting() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Release(Claim& claim);

  const size_t total_max_;
  const size_t per_server_max_;
  mutable absl::Mutex mu_;
  std::map<std::string, size_t> used_ ABSL_GUARDED_BY(mu_);  // no entry is 0
  size_t total_ ABSL_GUARDED_BY(mu_) = 0;                    // = the sum of used_
  std::list<Claim*> waiting_ ABSL_GUARDED_BY(mu_);           // oldest first
};

// Reads and writes with the bulk transport (common/rpc/bulk/FORMATS.md). The contracts are
// ChunkTransport's. Thread-safe; `options` outlives it.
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

// The streams and copies of the ChunkData service, which every chunk server has. The contracts are
// ChunkTransport's. Thread-safe; `options` and `channels` outlive it.
class GrpcChunks {
 public:
  GrpcChunks(const ChunkIoOptions& options, BulkChannelPool& channels,
             std::shared_ptr<BufferPool> buffers)
      : options_(options), channels_(channels), buffers_(std::move(buffers)) {}

  std::unique_ptr<ChunkUpload> OpenWrite(const ChunkWriteRequest& request);
  absl::Status Read(const ChunkReadRequest& request, RangeReceiver& receiver, ChunkSink sink);
  absl::StatusOr<ChunkWriteResult> Copy(const ChunkWriteRequest& request,
                                        const v1::CopyChunkRequest& from);
  StartedLinks StartLinks(const LinkCall& call);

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
  StartedLinks StartLinks(const LinkCall& call) { return grpc_.StartLinks(call); }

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
