// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "client/chunk/chunk_transport.h"
#include "client/chunk/range_receiver.h"

namespace ballast::client {

// A ChunkTransport for the servers that one mechanism reaches. OpenWrite returns null for the others,
// and whole operations then fail with UNIMPLEMENTED.
class ChunkRoute : public ChunkTransport {
 public:
  enum class ReadEnd {
    kComplete,
    kNotReached,   // another route may work
    kNeedsServer,  // the rest is not in memory, or is damaged: the server itself must read it
  };
  // Gives `receiver` what it can of the part of the range that it still lacks.
  virtual absl::StatusOr<ReadEnd> ContinueRead(const ChunkReadRequest& request,
                                               RangeReceiver& receiver, ChunkSink sink) = 0;
  absl::StatusOr<std::unique_ptr<ChunkUpload>> OpenWrite(
      const ChunkWriteRequest& request) override = 0;

  absl::StatusOr<ChunkWriteResult> WriteChunk(const ChunkWriteRequest& request,
                                              ChunkSource source) override;
  absl::StatusOr<ChunkWriteResult> CopyChunk(const ChunkWriteRequest& request,
                                             const v1::CopyChunkRequest& from) override;
  ChunkReadResult ReadChunk(const ChunkReadRequest& request, ChunkSink sink) final;
};

}  // namespace ballast::client
