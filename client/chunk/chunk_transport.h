// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "client/chunk/chunk_io.h"
#include "common/base/crc.h"
#include "common/env/clock.h"

namespace ballast {
class FrameIndex;
}  // namespace ballast

namespace ballast::client {

// The next bytes of a chunk: at most kBulkPayloadBytesMax, and whole blocks unless it is the last part.
// Only the last part may be empty. If the request has `data`, they lie in it.
struct ChunkPart {
  uint64_t offset_bytes = 0;
  absl::string_view bytes;
  absl::Span<const Crc32c> blocks;
  std::optional<Crc32c> chunk_crc32c;  // in the last part, and only there

  uint64_t end_bytes() const { return offset_bytes + bytes.size(); }
  // The blocks [first, first + count) as a part of their own, or as many of them as there are.
  ChunkPart Slice(size_t first, size_t count) const;
};

// One chunk on its way to the servers of a request. The errors are those of ChunkTransport::WriteChunk.
// Destruction cancels what has not ended. After an error nothing else may be called.
// Concurrency: one thread at a time.
class ChunkUpload {
 public:
  virtual ~ChunkUpload() = default;

  // Memory in which the next part saves a copy; empty if there is none.
  virtual absl::Span<char> NextBuffer() { return {}; }
  // Waits for the network, but not for the chunk to be durable.
  virtual absl::Status Append(const ChunkPart& part) = 0;
  // Once, after the last part. OK: the chunk is durable on every server.
  virtual absl::Status Wait() = 0;
};

// Computes the checksums for an upload.
class ChunkFeed {
 public:
  explicit ChunkFeed(std::unique_ptr<ChunkUpload> upload) : upload_(std::move(upload)) {}

  absl::Status Append(absl::string_view bytes, bool last);
  ChunkUpload& upload() { return *upload_; }
  uint64_t length_bytes() const { return length_bytes_; }
  Crc32c crc32c() const { return crc32c_; }

 private:
  std::unique_ptr<ChunkUpload> upload_;
  uint64_t length_bytes_ = 0;
  Crc32c crc32c_;
};

// Appends a part of any length, in slices of at most kBulkPayloadBytesMax.
absl::Status AppendInSlices(ChunkUpload& upload, const ChunkPart& part);

// Sends the request's `data`, or else what `source` gives, and waits: ChunkTransport::WriteChunk.
absl::StatusOr<ChunkWriteResult> RunUpload(std::unique_ptr<ChunkUpload> upload,
                                           const ChunkWriteRequest& request, ChunkSource source);

// Bytes of single chunks to and from chunk servers: one chain, one range, one try. Which servers,
// what to do after a failure and what the chunks mean are its caller's business. It is the seam
// between the logic of Put and Get and the bytes.
//
// Guarantees: payload is never copied between socket and caller's buffer more than once, never
// delivered unverified, and a stream holds at most 4 MiB, however slow the other side is.
//
// Concurrency: thread-safe; calls block, sources and sinks run on the calling thread. For several
// chunks at once call from several threads; each stream has a connection of its own.
// Failure: the statuses of chunkserver_data_service.proto, with their reasons; in addition
// UNAVAILABLE (no connection, or lost) and DEADLINE_EXCEEDED (timeout or stall_timeout).
class ChunkTransport {
 public:
  virtual ~ChunkTransport() = default;  // no call may be running

  // Writes one chunk: what `source` gives until it ends or length_hint_bytes or kChunkBytesMax are
  // reached; no byte at all is INVALID_ARGUMENT. OK: the chunk is durable on every server of the
  // chain. After any error the handle is spent: use a new one (and a fresh source). An error of
  // `source` is returned as it is; then no server keeps the chunk.
  //   UNAVAILABLE / CHAIN_FAILED: hint.server_id names the server after the first that failed
  //   RESOURCE_EXHAUSTED / NO_SPACE: hint.server_id names the full server
  virtual absl::StatusOr<ChunkWriteResult> WriteChunk(const ChunkWriteRequest& request,
                                                      ChunkSource source) = 0;

  // As WriteChunk, but each server of the chain fetches the bytes itself, side by side. `from` lacks what `request`
  // says: handle and server. Waits while 16 others are under way.
  //   UNAVAILABLE / COPY_FAILED: they could not get the bytes within stall_timeout, or do not know this call
  virtual absl::StatusOr<ChunkWriteResult> CopyChunk(const ChunkWriteRequest& /*request*/,
                                                     const v1::CopyChunkRequest& /*from*/) {
    return absl::UnimplementedError("this transport makes no copies");
  }

  // Makes the calls side by side, and returns their responses in order. A call fails as soon as its server is found
  // silent or its disk has stalled. Its handles are spent then.
  virtual std::vector<absl::StatusOr<v1::LinkChunksResponse>> LinkChunks(
      absl::Span<const LinkCall> calls) {
    return {calls.size(), absl::UnimplementedError("this transport makes no links")};
  }

  // Reads a range into `sink`. On failure what was delivered so far is right and counted.
  //   NOT_FOUND / CHUNK_NOT_FOUND, DATA_LOSS / CHECKSUM_MISMATCH: try another replica
  //   OUT_OF_RANGE / OUT_OF_RANGE: offset at or past the end
  virtual ChunkReadResult ReadChunk(const ChunkReadRequest& request, ChunkSink sink) = 0;

  // Whether the server's chunks are read and written without the network.
  virtual bool IsLocal(const v1::ReplicaLocation& /*server*/) { return false; }
  // Begins a write whose bytes follow in steps, so that one thread can run several. By default they are
  // collected for WriteChunk. The transport outlives the result.
  virtual absl::StatusOr<std::unique_ptr<ChunkUpload>> OpenWrite(const ChunkWriteRequest& request);
};

// The indexes of compressed chunks, by handle, so that a further range takes one read.
// Bounded: it forgets everything when it is full. Thread-safe.
class FrameIndexes {
 public:
  void Add(uint64_t handle, std::shared_ptr<const FrameIndex> index, size_t index_bytes) {
    absl::MutexLock lock(&mu_);
    if (bytes_ >= kBytesMax) {
      known_.clear();
      bytes_ = 0;
    }
    known_[handle] = std::move(index);
    bytes_ += index_bytes + kEntryOverheadBytes;
  }

  // Null if it is not known.
  std::shared_ptr<const FrameIndex> Find(uint64_t handle) const {
    absl::MutexLock lock(&mu_);
    const auto found = known_.find(handle);
    return found == known_.end() ? nullptr : found->second;
  }

 private:
  static constexpr size_t kBytesMax = size_t{2} << 20;
  static constexpr size_t kEntryOverheadBytes = 128;

  mutable absl::Mutex mu_;
  absl::flat_hash_map<uint64_t, std::shared_ptr<const FrameIndex>> known_ ABSL_GUARDED_BY(mu_);
  size_t bytes_ ABSL_GUARDED_BY(mu_) = 0;
};

// Missing fragments that were decoded as a whole and had their checksum, each with the parity fragments that
// were used (DecodeSets::ParityOf). Fragments never change, so any range of such a decode is right too.
// Bounded: it forgets everything when it is full. Thread-safe.
class VerifiedDecodes {
 public:
  void Add(uint64_t fragment_handle, uint32_t parity) {
    absl::MutexLock lock(&mu_);
    if (known_.size() >= kEntriesMax) known_.clear();
    known_.emplace(fragment_handle, parity);
  }

  bool Contains(uint64_t fragment_handle, uint32_t parity) const {
    absl::MutexLock lock(&mu_);
    return known_.contains({fragment_handle, parity});
  }

 private:
  static constexpr size_t kEntriesMax = 65536;

  mutable absl::Mutex mu_;
  absl::flat_hash_set<std::pair<uint64_t, uint32_t>> known_ ABSL_GUARDED_BY(mu_);
};

// Chunk servers that failed lately, as this client saw it, by server id: asked last, and avoided by
// new chunks. Only a preference; the masters decide who is alive. Thread-safe.
class ServerHealth {
 public:
  explicit ServerHealth(absl::Duration memory) : memory_(memory) {}

  void Failed(const std::string& server_id, SteadyTime now) { Note(server_id, {now}); }
  void Failed(const v1::ReplicaLocation& server, SteadyTime now) {
    Note(server.server_id(), {now, server.address()});
  }
  // As Failed, and the other servers of its machine are avoided too for a few seconds.
  void FellSilent(const v1::ReplicaLocation& server, SteadyTime now) {
    Note(server.server_id(), {now, server.address(), /*silent=*/true});
  }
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
