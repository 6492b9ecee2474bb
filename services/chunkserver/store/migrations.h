// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "common/base/steady_time.h"
#include "services/chunkserver/store/chunk_store.h"

// The chunk server's entries of common/types/migrations.h.

namespace ballast::chunkserver {

// The cost in bytes of opening, removing or syncing a file.
inline constexpr uint64_t kFileCostBytes = KiB(32);

// Moves small chunk files into containers, in one pass after each scan of the store.
// Concurrency: one thread at a time. The store outlives it.
class SmallFileMigration {
 public:
  // Packs the chunks, and returns how many of them it has moved.
  using Mover = absl::FunctionRef<absl::StatusOr<size_t>(const std::vector<ChunkIndex::Chunk>&)>;

  explicit SmallFileMigration(ChunkStore& store) : store_(store) {}

  // Moves one batch of about `cost_max`, and blocks. Returns its cost in bytes; 0 if the pass is
  // finished. After an error, the next step repeats the batch.
  absl::StatusOr<uint64_t> Step(SteadyTime now, uint64_t cost_max, Mover move);

 private:
  struct Pass {
    uint64_t scan = 0;  // of the store
    bool finished = false;
    ChunkHandle after{0};
    uint64_t files = 0;
    uint64_t examined = 0;
    uint64_t converted = 0;
    SteadyTime next_log;
  };

  ChunkStore& store_;
  Pass pass_;
};

}  // namespace ballast::chunkserver
