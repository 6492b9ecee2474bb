// SPDX-License-Identifier: Apache-2.0
// How a DraftWriter cuts its source into chunks.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/object/draft_writer.h"
#include "client/object/object_source.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/limits.h"

namespace ballast::client {
namespace {

// Chunks of another object wait in files beyond this much memory, unless a server admitted the copy.
constexpr uint64_t kCopyMemoryBytesMax = MiB(32);

}  // namespace

uint64_t DraftWriter::ChunkBytes() const {
  if (source_.rereadable()) {
    return source_.in_chunks() != nullptr ? source_.in_chunks()->chunk_bytes()
                                          : options_.chunk_bytes;
  }
  // Chunks of a stream are held until they are stored, so they are shorter: as long as its size, where that is known,
  // needs. A part leaves room for all others that there may be.
  const uint64_t chunks_max = kChunksPerObjectMax / (part_.upload_id != 0 ? kUploadPartsMax : 1);
  const uint64_t needed =
      std::min(CeilDiv(source_.size_bytes().value_or(0), chunks_max), kChunkBytesMax);
  const uint64_t bytes =
      std::max(options_.stream_chunk_bytes, CeilDiv(needed, kBlockBytes) * kBlockBytes);
  // Encryption makes round sizes slightly longer, which should not cost a further chunk.
  const uint64_t rest = source_.size_bytes().value_or(0) % bytes;
  const bool absorbs_rest =
      rest > 0 && rest <= kBlockBytes && bytes >= MiB(4) && bytes < kChunkBytesMax;
  return absorbs_rest ? bytes + kBlockBytes : bytes;
}

absl::StatusOr<std::unique_ptr<DraftWriter::Job>> DraftWriter::NextJob(
    std::optional<ChunkBuffer>& buffer, bool extra) {
  if (stop_.cancelled()) {
    return absl::CancelledError("cancelled");
  }
  absl::MutexLock source_lock(&source_mu_);
  auto job = std::make_unique<Job>();
  job->offset_bytes = next_offset_;
  RETURN_IF_ERROR(source_.rereadable() ? Locate(*job) : ReadStream(buffer, extra, *job));
  if (job->length_bytes == 0) {
    return nullptr;
  }
  next_offset_ += job->length_bytes;
  absl::MutexLock lock(&mu_);
  if (next_position_ == kChunksPerObjectMax) {
    return InvalidArgument(absl::StrCat(
        "more than ", FormatBytes(chunk_bytes_ * kChunksPerObjectMax),
        " from a source of unknown size; store it from a file, or use a larger chunk size"));
  }
  job->position = next_position_++;
  return job;
}

absl::Status DraftWriter::ReadJob(const Job& job, uint64_t offset, char* out, size_t bytes) {
  if (stop_.cancelled()) {
    return absl::CancelledError("cancelled");
  }
  if (job.buffer != nullptr) {
    return job.buffer->Read(offset, out, bytes);
  }
  ASSIGN_OR_RETURN(const size_t got, source_.ReadAt(job.offset_bytes + offset, out, bytes, stop_));
  if (got < bytes) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the source became shorter while it was being stored: ", *source_.size_bytes(),
        " bytes at first, now ", job.offset_bytes + offset + got, "; nothing was stored"));
  }
  return absl::OkStatus();
}

absl::Status DraftWriter::FetchCopy(Job& job, std::optional<ChunkBuffer>& buffer) {
  if (job.buffer != nullptr || source_.in_chunks() == nullptr) return absl::OkStatus();
  const uint64_t limit = MemoryLimitFor(job.length_bytes);
  buffer.emplace(job.length_bytes,
                 transfer_ != nullptr ? limit : std::min(limit, kCopyMemoryBytesMax));
  uint64_t offset = 0;
  const auto read = [&](char* out, size_t bytes) -> absl::StatusOr<size_t> {
    RETURN_IF_ERROR(ReadJob(job, std::exchange(offset, offset + bytes), out, bytes));
    return bytes;
  };
  RETURN_IF_ERROR(buffer->Fill(read).status());
  job.buffer = &*buffer;
  if (!job.crc32c.has_value()) job.crc32c = buffer->crc32c();
  return absl::OkStatus();
}

absl::Status DraftWriter::Locate(Job& job) {
  const uint64_t size = *source_.size_bytes();
  job.length_bytes = std::min(chunk_bytes_, size - job.offset_bytes);
  if (job.length_bytes > 0 && source_.in_chunks() != nullptr) {
    ASSIGN_OR_RETURN(job.copy, source_.in_chunks()->PlanCopy(job.offset_bytes));
    job.length_bytes = job.copy.length_bytes();
    if (job.copy.has_crc32c()) {
      job.crc32c = Crc32c{job.copy.crc32c()};
    }
  }
  job.is_last = job.offset_bytes + job.length_bytes == size;
  return absl::OkStatus();
}

uint64_t DraftWriter::MemoryLimitFor(uint64_t bytes) const {
  if (options_.stream_memory_bytes == UINT64_MAX) return UINT64_MAX;
  const MemoryBudget budget = ProcessMemoryBudget();
  const bool disk_stalls =
      WriteMemory::abandoned_bytes() > std::max(budget.pipeline_bytes / 2, MiB(16));
  return disk_stalls || bytes > PlanTransferShape(budget).memory_chunk_bytes_max
             ? 0
             : options_.stream_memory_bytes;
}

absl::Status DraftWriter::ReadStream(std::optional<ChunkBuffer>& buffer, bool extra, Job& job) {
  if (stream_ended_) {
    return absl::OkStatus();
  }
  // Memory may have become free, or a stalled disk may still hold that of the previous chunk.
  if (!buffer.has_value() || !buffer->reuses_memory()) {
    // One byte more than there should be shows the end.
    const uint64_t all =
        std::max<uint64_t>(source_.size_bytes().value_or(chunk_bytes_), head_.size()) + 1;
    const uint64_t capacity = std::min(chunk_bytes_, all);
    const uint64_t limit = MemoryLimitFor(capacity);
    if (!extra) {
      buffer.emplace(capacity, limit);
    } else if (StreamMemory memory;
               memory.TryTakeExtra(capacity, std::min(limit, MemoryForExtraWorkers()))) {
      buffer.emplace(capacity, std::move(memory));
    } else {
      return absl::OkStatus();  // the other workers continue
    }
  }
  uint64_t offset = job.offset_bytes;
  const auto read = [&](char* out, size_t bytes) -> absl::StatusOr<size_t> {
    source_mu_.AssertHeld();
    size_t got = head_.copy(out, bytes);
    head_.erase(0, got);
    if (got < bytes) {
      ASSIGN_OR_RETURN(const size_t more,
                       source_.ReadAt(offset + got, out + got, bytes - got, stop_));
      got += more;
    }
    stream_ended_ = got < bytes;
    offset += got;
    return got;
  };
  ASSIGN_OR_RETURN(job.length_bytes, buffer->Fill(read, transfer_));
  if (began_with_spare_ && !stream_ended_ && offset == source_.size_bytes()) {
    // Finding the end now lets the last seal carry the commit.
    char beyond = 0;
    absl::Status status;
    const auto find_end = [&] { status = read(&beyond, 1).status(); };
    transfer_ == nullptr ? find_end() : transfer_->WhileExchanging([] { return false; }, find_end);
    RETURN_IF_ERROR(status);
  }
  if (offset > source_.size_bytes().value_or(offset)) {
    RETURN_IF_ERROR(source_.CheckUnchanged());  // it may know why
    return absl::FailedPreconditionError(
        "the source grew while it was being stored; nothing was stored");
  }
  job.buffer = &*buffer;
  job.crc32c = buffer->crc32c();
  job.is_last = stream_ended_;
  return absl::OkStatus();
}

}  // namespace ballast::client
