// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/synchronization/mutex.h"
#include "services/chunkserver/control/post_gate.h"
#include "services/chunkserver/store/chunk_store.h"

namespace ballast::chunkserver {

// Stores small copies in containers. All that wait share one sync and one disk thread.
// Thread-safe. The store outlives every `done`.
class CopyBatcher : public std::enable_shared_from_this<CopyBatcher> {
 public:
  using Done = absl::AnyInvocable<void(const absl::Status&)>;

  CopyBatcher(ChunkStore& store, PostBlocking post_blocking)
      : store_(store), post_blocking_(std::move(post_blocking)) {}

  // As ChunkStore::WritePacked, without blocking. The data stays valid until `done` runs: on the blocking
  // pool, in the order of the records, and before the next batch is written.
  void Write(const ChunkStore::SmallChunk& chunk, Done done) ABSL_LOCKS_EXCLUDED(mu_);

 private:
  void WriteBatch() ABSL_LOCKS_EXCLUDED(mu_);
  void ScheduleLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  ChunkStore& store_;
  const PostBlocking post_blocking_;
  absl::Mutex mu_;
  bool busy_ ABSL_GUARDED_BY(mu_) = false;
  std::vector<ChunkStore::SmallChunk> chunks_ ABSL_GUARDED_BY(mu_);
  std::vector<Done> callbacks_ ABSL_GUARDED_BY(mu_);  // parallel to chunks_
};

}  // namespace ballast::chunkserver
