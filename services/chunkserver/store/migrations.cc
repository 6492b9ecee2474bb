// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/store/migrations.h"

#include <algorithm>

#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/types/migrations.h"

namespace ballast::chunkserver {
namespace {

constexpr size_t kExaminedPerStepMax = 16384;
constexpr absl::Duration kProgressInterval = absl::Seconds(10);

}  // namespace

absl::StatusOr<uint64_t> SmallFileMigration::Step(SteadyTime now, uint64_t cost_max, Mover move) {
  const PackingOptions& options = store_.options_.packing;
  {
    absl::MutexLock lock(&store_.mu_);
    if (pass_.scan != store_.scans_) {
      pass_ = Pass();
      pass_.scan = store_.scans_;
      pass_.files = store_.index_.file_count();
      pass_.finished = options.chunk_bytes_max == 0 || pass_.files == 0;
      pass_.next_log = now;
    }
  }
  if (pass_.finished) return 0;
  const std::vector<ChunkIndex::Chunk> page = store_.ListChunks(pass_.after, kExaminedPerStepMax);
  std::vector<ChunkIndex::Chunk> batch;
  uint64_t cost = 0;
  Pass next = pass_;
  for (const ChunkIndex::Chunk& chunk : page) {
    if (cost >= cost_max) break;
    next.after = chunk.handle;
    if (chunk.place.packed()) continue;
    ++next.examined;
    if (chunk.facts.length_bytes > std::min(options.chunk_bytes_max, kPackedChunkBytesMax))
      continue;
    batch.push_back(chunk);
    cost += chunk.facts.length_bytes + kFileCostBytes;
  }
  ASSIGN_OR_RETURN(const size_t moved, move(batch));
  pass_ = next;
  pass_.converted += moved;
  pass_.finished = page.empty();
  if (pass_.converted > 0 && (pass_.finished || now >= pass_.next_log)) {
    pass_.next_log = now + kProgressInterval;
    // A warning, because ballastd shows nothing less by default.
    LogWarning(pass_.finished ? "compaction.converted" : "compaction.converting",
               {{"migration", static_cast<uint32_t>(MigrationId::kChunksIntoContainers)},
                {"folder", store_.options_.folder},
                {"converted", pass_.converted},
                {"examined", std::min(pass_.examined, pass_.files)},
                {"files", pass_.files}});
  }
  return cost + kFileCostBytes;
}

}  // namespace ballast::chunkserver
