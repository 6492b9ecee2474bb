// SPDX-License-Identifier: Apache-2.0
// How the store moves chunks into and out of the page cache.
#include <fcntl.h>

#include <algorithm>
#include <memory>

#include "common/base/status_macros.h"
#include "common/types/blocks.h"
#include "services/chunkserver/store/chunk_store.h"
#include "services/chunkserver/store/container_set.h"

namespace ballast::chunkserver {
namespace {

// The kernel cuts a longer request down to the disk's read-ahead, which may be as short as this.
constexpr uint64_t kAdviceBytes = KiB(128);
// A reader of so much is likely to continue, and a hard disk reads the run in the time of a few seeks.
constexpr uint64_t kSequentialBytesMin = KiB(512);
constexpr uint64_t kRunBytes = MiB(4);

struct Blocks {
  uint64_t begin_bytes = 0;
  uint64_t end_bytes = 0;
};

// The blocks of a range, as far as the chunk has them. None if its file has no page cache.
Blocks BlocksOf(const OpenChunk& chunk, uint64_t offset_bytes, uint64_t length_bytes) {
  const uint64_t chunk_bytes = chunk.header.length_bytes;
  if (chunk.file->descriptor() < 0 || offset_bytes >= chunk_bytes) return {};
  const uint64_t wanted = std::min(length_bytes, chunk_bytes - offset_bytes);
  return {offset_bytes / kBlockBytes * kBlockBytes,
          std::min(BlockCount(offset_bytes + wanted) * kBlockBytes, chunk_bytes)};
}

}  // namespace

absl::StatusOr<std::shared_ptr<const OpenChunk>> ChunkStore::StartLoad(ChunkHandle handle,
                                                                       uint64_t offset_bytes,
                                                                       uint64_t length_bytes) {
  ASSIGN_OR_RETURN(std::shared_ptr<const OpenChunk> chunk, Open(handle));
  const auto [begin, end] = BlocksOf(*chunk, offset_bytes, length_bytes);
  const uint64_t ahead =
      end - begin < kSequentialBytesMin
          ? end
          : std::clamp<uint64_t>(begin + kRunBytes, end, chunk->header.length_bytes);
  for (uint64_t at = begin; at < ahead; at += kAdviceBytes) {
    chunk->file->StartRead(chunk->data_offset_bytes + at, std::min(kAdviceBytes, ahead - at));
  }
  return chunk;
}

absl::Status ChunkStore::Load(ChunkHandle handle, uint64_t offset_bytes, uint64_t length_bytes) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const OpenChunk> chunk,
                   StartLoad(handle, offset_bytes, length_bytes));
  const auto [begin, end] = BlocksOf(*chunk, offset_bytes, length_bytes);
  // Only a read waits for every page, and some of them may have been cached all along.
  const auto scratch = std::make_unique_for_overwrite<char[]>(kAdviceBytes);
  for (uint64_t at = begin; at < end; at += kAdviceBytes) {
    const uint64_t bytes = std::min(kAdviceBytes, end - at);
    RETURN_IF_ERROR(
        chunk->file->ReadAt(chunk->data_offset_bytes + at, bytes, scratch.get()).status());
  }
  return absl::OkStatus();
}

void ChunkStore::DropPackedFromCache(ChunkHandle handle) {
  const absl::StatusOr<ReplicaFacts> facts = FindForUse(handle);
  const ChunkPlace place = PlaceOf(handle);
  if (!facts.ok() || !place.packed()) return;
  const absl::StatusOr<std::shared_ptr<File>> file = containers_->Open(place.container);
  if (!file.ok() || (*file)->descriptor() < 0) return;
  posix_fadvise((*file)->descriptor(), place.offset_bytes,
                static_cast<off_t>(RecordBytes(facts->length_bytes)), POSIX_FADV_DONTNEED);
}

}  // namespace ballast::chunkserver
