// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/chunk_owners.h"

#include <optional>

namespace ballast::master {
namespace {

// The scan runs on the master's executor, and delays requests meanwhile.
constexpr uint64_t kVisitsMax = 200'000;

}  // namespace

std::map<ChunkHandle, ChunkOwner> FindChunkOwners(const MasterMachine& machine,
                                                  const std::set<ChunkHandle>& handles) {
  std::map<ShardId, std::set<uint64_t>> by_shard;
  for (const ChunkHandle handle : handles) by_shard[handle.shard()].insert(handle.sequence());
  std::map<ChunkHandle, ChunkOwner> owners;
  uint64_t visits = 0;
  for (auto& entry : by_shard) {
    const ShardId id = entry.first;
    std::set<uint64_t>& wanted = entry.second;
    const Shard* const shard = id.value() < machine.shard_count() ? machine.FindShard(id) : nullptr;
    if (shard == nullptr || !shard->owned()) continue;
    const auto visit = [&](const ObjectRecord& object) {
      const auto claim = [&](uint64_t sequence) {
        if (wanted.erase(sequence) == 0) return;
        owners[ChunkHandle(id, sequence)] = {std::string(object.key()), object.version_id()};
      };
      ForEachInRuns(object.chunks(), 0, object.chunk_count(), [&](uint64_t, uint64_t sequence) {
        claim(sequence);
        const ChunkRecord* const record = shard->chunks().FindChunk(sequence);
        if (record == nullptr) return;
        if (const std::optional<StripeLayout> stripe = record->stripe()) {
          for (uint64_t fragment = stripe->first; fragment < stripe->end(); ++fragment) {
            claim(fragment);
          }
        }
      });
      visits += 1 + object.chunk_count();
      return !wanted.empty() && visits < kVisitsMax;
    };
    for (const ObjectTable* const table : {&shard->objects(), &shard->versions().records()}) {
      if (wanted.empty() || visits >= kVisitsMax || table->all_inline()) continue;
      // A damaged database only leaves chunks without a name; `status` reports the damage.
      table->TryScan("", "", visit).IgnoreError();
    }
  }
  return owners;
}

}  // namespace ballast::master
