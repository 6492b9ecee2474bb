// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/base/steady_time.h"
#include "common/env/files/disk_reserve.h"
#include "services/chunkserver/core/compaction_plan.h"
#include "services/chunkserver/store/chunk_store.h"
#include "services/chunkserver/store/migrations.h"

namespace ballast::chunkserver {

// Frees the space of deleted packed chunks, and runs the steps of migrations.h in between.
//
// A step punches holes where sealed containers have long runs of deleted records. For other garbage, it
// copies a batch of chunks to the active container, syncs it, reads the copies back from the
// device, switches the index to them and durably discards the originals. A container without live
// chunks is unlinked. core/compaction_plan.h chooses the containers.
//
// Guarantees: a crash or error at any point loses no chunk. Damaged chunks stay where they are. On
// a full disk the copies use a reserve file. Readers of live chunks are not affected, and a delete of a chunk in
// the batch waits for the step.
// Concurrency: one thread at a time, and one object per store. The store outlives it.
class Compaction {
 public:
  explicit Compaction(ChunkStore& store) : store_(store) {}

  // Does a bounded amount of work, and blocks. Returns its cost in bytes; 0 if there is nothing to
  // do. After an error, later steps try again.
  absl::StatusOr<uint64_t> Step(SteadyTime now);
  // As of the last choice of a container.
  bool short_of_space() const { return short_of_space_; }
  // So short that writers are about to wait for compaction.
  bool urgent() const { return urgent_; }
  // There will be no steps for a while, so nobody should wait for them. Does not block.
  void Suspend() { store_.compacting_bytes_.store(0); }

 private:
  struct Postponed {
    SteadyTime until;
    absl::Duration pause;
  };

  absl::StatusOr<uint64_t> Work(SteadyTime now);
  absl::Status ChooseContainer(SteadyTime now);
  // Returns its cost in bytes.
  uint64_t Punch(SteadyTime now);
  void PostponeShrinking(std::vector<ContainerUsage>& containers, SteadyTime now);
  absl::Status QueueRecords(uint32_t number);
  absl::StatusOr<uint64_t> CompactBatch(SteadyTime now);
  void Postpone(uint32_t number, SteadyTime now);
  // Returns how many of the chunks were moved.
  absl::StatusOr<size_t> MoveChunks(const std::vector<ChunkIndex::Chunk>& chunks);
  absl::StatusOr<std::string> Read(const ChunkIndex::Chunk& chunk);
  absl::Status Copy(std::vector<ChunkStore::Move>& moves);
  absl::Status ReadBack(absl::Span<const ChunkIndex::Chunk> copies);

  ChunkStore& store_;
  std::optional<DiskReserve> reserve_;
  uint64_t borrowed_bytes_ = 0;  // from the reserve
  uint32_t unconfirmed_ = 0;     // chosen, but known only from the stored index
  bool short_of_space_ = false;
  bool urgent_ = false;
  CompactionCredit credit_;
  uint32_t container_ = 0;               // being emptied; 0: none
  std::deque<ChunkIndex::Chunk> queue_;  // its records that are still to be moved
  std::vector<uint32_t> to_punch_;
  SteadyTime punches_from_;  // later than now if holes have freed nothing
  std::map<uint32_t, Postponed> postponed_;
  std::vector<ContainerUsage> sample_;
  SteadyTime sampled_at_;
  std::set<uint32_t> shrinking_;  // between the last two samples
  SmallFileMigration migration_{store_};
};

}  // namespace ballast::chunkserver
