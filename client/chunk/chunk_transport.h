// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "client/chunk/chunk_caches.h"
#include "client/chunk/chunk_io.h"
#include "client/chunk/chunk_upload.h"
#include "common/env/clock.h"

namespace ballast::client {

// Single tries at chunk servers: the seam between the logic of Put and Get and the bytes. The
// contracts are ChunkIo's. Thread-safe.
class ChunkTransport {
 public:
  virtual ~ChunkTransport() = default;
  virtual absl::StatusOr<ChunkWriteResult> WriteChunk(const ChunkWriteRequest& request,
                                                      ChunkSource source) = 0;
  virtual absl::StatusOr<ChunkWriteResult> CopyChunk(const ChunkWriteRequest& request,
                                                     const v1::CopyChunkRequest& from) = 0;
  virtual std::vector<absl::StatusOr<v1::LinkChunksResponse>> LinkChunks(
      absl::Span<const LinkCall> calls) {
    return {calls.size(), absl::UnimplementedError("this transport makes no links")};
  }
  virtual ChunkReadResult ReadChunk(const ChunkReadRequest& request, ChunkSink sink) = 0;
  virtual bool IsLocal(const v1::ReplicaLocation& /*server*/) { return false; }
  // Begins a write whose bytes follow in steps, so that one thread can run several. By default they are
  // collected for WriteChunk. The transport outlives the result.
  virtual absl::StatusOr<std::unique_ptr<ChunkUpload>> OpenWrite(const ChunkWriteRequest& request);
};

// Chunk servers that failed lately, as this client saw it, by server id: asked last, and avoided by
// new chunks. Only a preference; the masters decide who is alive. Thread-safe.
class ServerHealth {
 public:
  explicit ServerHealth(absl::Duration memory) : memory_(memory) {}

  void Failed(const std::string& server_id, SteadyTime now);
  void Failed(const v1::ReplicaLocation& server, SteadyTime now);
  // As Failed, and the other servers of its machine are avoided too for a few seconds.
  void FellSilent(const v1::ReplicaLocation& server, SteadyTime now);
  void Works(const std::string& server_id);
  bool FailedLately(const std::string& server_id, SteadyTime now) const;
  std::vector<std::string> AllFailedLately(SteadyTime now) const;
  bool IsOnSilentHost(const v1::ReplicaLocation& server, SteadyTime now) const;
  // For avoid_server_ids: AllFailedLately, and the machines of the servers that fell silent.
  std::vector<std::string> ToAvoid(SteadyTime now) const;

  VerifiedDecodes& decodes() { return decodes_; }
  FrameIndexes& frame_indexes() { return frame_indexes_; }

 private:
  struct Failure {
    SteadyTime when;
    std::string address = {};  // empty if it is unknown
    bool silent = false;
  };
  void Note(const std::string& server_id, Failure failure);
  bool IsStillSilent(const Failure& failure, SteadyTime now) const;

  const absl::Duration memory_;
  VerifiedDecodes decodes_;
  FrameIndexes frame_indexes_;
  mutable absl::Mutex mu_;
  std::map<std::string, Failure> failed_ ABSL_GUARDED_BY(mu_);  // bounded by kServerIndexMax
};

}  // namespace ballast::client
