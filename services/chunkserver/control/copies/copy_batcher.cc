// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/control/copies/copy_batcher.h"

namespace ballast::chunkserver {

void CopyBatcher::Write(const ChunkStore::SmallChunk& chunk, Done done) {
  absl::MutexLock lock(&mu_);
  chunks_.push_back(chunk);
  callbacks_.push_back(std::move(done));
  if (!busy_) ScheduleLocked();
}

void CopyBatcher::ScheduleLocked() {
  busy_ = !chunks_.empty();
  if (busy_) post_blocking_([self = shared_from_this()] { self->WriteBatch(); });
}

void CopyBatcher::WriteBatch() {
  std::vector<ChunkStore::SmallChunk> chunks;
  std::vector<Done> callbacks;
  {
    absl::MutexLock lock(&mu_);
    chunks.swap(chunks_);
    callbacks.swap(callbacks_);
  }
  const std::vector<absl::Status> outcomes = store_.WritePacked(chunks);
  for (size_t i = 0; i < outcomes.size(); ++i) std::exchange(callbacks[i], nullptr)(outcomes[i]);
  absl::MutexLock lock(&mu_);
  ScheduleLocked();
}

}  // namespace ballast::chunkserver
