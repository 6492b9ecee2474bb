// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "client/chunk/chunk_io.h"
#include "common/base/crc.h"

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

// One chunk on its way to the servers of a request. The errors are those of ChunkIo::WriteChunk.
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

// Sends the request's `data`, or else what `source` gives, and waits: ChunkIo::WriteChunk.
absl::StatusOr<ChunkWriteResult> RunUpload(std::unique_ptr<ChunkUpload> upload,
                                           const ChunkWriteRequest& request, ChunkSource source);

}  // namespace ballast::client
