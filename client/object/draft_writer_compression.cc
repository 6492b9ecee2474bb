// SPDX-License-Identifier: Apache-2.0
// How a DraftWriter compresses a chunk.
#include <optional>

#include "client/object/draft_writer.h"
#include "common/base/status_macros.h"
#include "common/types/compressed_chunk.h"
#include "common/types/error.h"

namespace ballast::client {

absl::Status DraftWriter::Compress(Job& job, std::optional<ChunkBuffer>& buffer) {
  if (!compress_) return absl::OkStatus();
  if (job.buffer == nullptr) buffer.reset();  // of the previous chunk
  const auto read = [&](uint64_t offset, char* out, size_t bytes) {
    return ReadJob(job, offset, out, bytes);
  };
  if (!job.copy.sources().empty()) {  // servers can copy it, and each sample costs a request
    ASSIGN_OR_RETURN(const bool worth_fetching, LooksCompressible(job.length_bytes, read, 1));
    if (!worth_fetching) return absl::OkStatus();
    job.copy.clear_sources();
  }
  RETURN_IF_ERROR(FetchCopy(job, buffer));
  ASSIGN_OR_RETURN(const bool promising, LooksCompressible(job.length_bytes, read));
  if (!promising) return absl::OkStatus();

  // A chunk of a file takes no more memory than one of a stream.
  const bool in_place = job.buffer != nullptr;
  const uint64_t memory_bytes_max = in_place ? UINT64_MAX : options_.stream_chunk_bytes;
  if (!in_place) buffer.emplace(job.length_bytes, MemoryLimitFor(job.length_bytes));
  absl::Status written;
  const auto write = [&](uint64_t offset, absl::string_view bytes) {
    return written = buffer->Rewrite(offset, bytes, memory_bytes_max);
  };
  const auto outcome = CompressChunk(job.length_bytes, read, write);
  if (!in_place && !written.ok()) return absl::OkStatus();  // uncompressed, it needs no buffer
  RETURN_IF_ERROR(outcome.status());
  const std::optional<CompressedChunk>& chunk = *outcome;
  if (!chunk.has_value()) return absl::OkStatus();
  if (job.crc32c.value_or(chunk->content_crc32c) != chunk->content_crc32c) {
    return MakeError(v1::REASON_CHECKSUM_MISMATCH,
                     "what was read does not have its checksum; nothing was stored");
  }
  job.content.emplace().set_length_bytes(static_cast<uint32_t>(chunk->content_bytes));
  job.content->set_crc32c(chunk->content_crc32c.value);
  job.buffer = &*buffer;
  job.length_bytes = chunk->stored_bytes;
  job.crc32c = chunk->stored_crc32c;
  return absl::OkStatus();
}

}  // namespace ballast::client
