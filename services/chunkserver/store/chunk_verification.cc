// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/store/chunk_verification.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"

namespace ballast::chunkserver {

absl::StatusOr<std::unique_ptr<ChunkVerification>> ChunkVerification::Start(ChunkStore& store,
                                                                            ChunkHandle handle) {
  // A verified replica is relied on, so it must not be one that only a stale index lists.
  if (const ChunkPlace place = store.PlaceOf(handle); place.packed() && store.serving()) {
    store.ConfirmContainer(place.container).IgnoreError();  // the read meets the same error
  }
  const uint64_t deletes = store.deletes();
  ASSIGN_OR_RETURN(const ReplicaFacts facts, store.Stat(handle));
  bool cold = false;
  uint64_t marks = 0;
  {
    absl::MutexLock lock(&store.mu_);
    cold = !store.open_by_handle_.contains(handle);
    marks = store.corrupt_marks_;
  }
  absl::StatusOr<std::shared_ptr<const OpenChunk>> chunk =
      store.OpenFile(handle, facts, /*from_disk=*/true);
  if (!chunk.ok()) {
    return store.ReadError(handle, chunk.status(), deletes);
  }
  return std::unique_ptr<ChunkVerification>(
      new ChunkVerification(store, handle, facts, cold, marks, *std::move(chunk)));
}

absl::StatusOr<bool> ChunkVerification::Step(uint64_t bytes_max) {
  const uint64_t blocks = chunk_->header.blocks.size();
  CHECK_LT(next_block_, blocks);
  // The open file of a deleted chunk keeps its space, and a scrub may take minutes to read it.
  RETURN_IF_ERROR(store_.Stat(handle_).status());
  const uint64_t count = chunk_->packed ? blocks
                                        : std::min(std::max(bytes_max / kBlockBytes, uint64_t{1}),
                                                   blocks - next_block_);
  if (!chunk_->packed) {  // a packed chunk was verified when it was opened
    buffer_.resize(std::max<size_t>(buffer_.size(), count * kBlockBytes));
    ASSIGN_OR_RETURN(const size_t bytes,
                     store_.ReadBlocks(*chunk_, next_block_, count, buffer_.data()));
    DropCached(next_block_ * kBlockBytes, bytes);
  }
  next_block_ += count;
  if (next_block_ < blocks) {
    return false;
  }
  RETURN_IF_ERROR(store_.LookFor(handle_).status());  // an open file can be read without a name
  if (!store_.SetVerified(handle_, marks_)) {
    return MakeError(
        v1::REASON_CHECKSUM_MISMATCH,
        absl::StrCat("a reader found chunk ", handle_.ToString(), " damaged meanwhile"));
  }
  facts_.state = ReplicaState::kVerified;
  return true;
}

void ChunkVerification::DropCached(uint64_t begin, uint64_t bytes) const {
  const int descriptor = chunk_->file->descriptor();
  if (cold_ && descriptor >= 0) {
    // A hint; pages that are not written back yet stay, and so do those that are covered in part.
    // With pages larger than the prefix, the previous step has ended inside this one's first page.
    const uint64_t offset = kChunkPrefixBytes + begin;
    const uint64_t before = offset % static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
    posix_fadvise(descriptor, static_cast<off_t>(offset - before),
                  static_cast<off_t>(before + bytes), POSIX_FADV_DONTNEED);
  }
}

}  // namespace ballast::chunkserver
