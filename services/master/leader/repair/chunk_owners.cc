// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/repair/chunk_owners.h"

#include <algorithm>

#include "services/master/fleet/piece_set.h"
#include "services/master/metadata/objects/version_commands.h"

namespace ballast::master {
namespace {

// Of a whole search, so that its caller gets a response in time.
constexpr uint64_t kVisitsMax = 200'000;

}  // namespace

ChunkOwnerSearch::ChunkOwnerSearch(const std::set<ChunkHandle>& handles) {
  for (const ChunkHandle handle : handles) wanted_[handle.shard()].insert(handle.sequence());
}

size_t ChunkOwnerSearch::Visit(const Shard& shard, const ObjectRecord& object) {
  std::set<uint64_t>& wanted = wanted_.begin()->second;
  if (wanted.empty()) return ShardCursor::kUnfinished;
  const auto claim = [&](uint64_t sequence) {
    if (wanted.erase(sequence) == 0) return;
    owners_[ChunkHandle(shard.id(), sequence)] = {std::string(object.key()), PublicIdOf(object)};
  };
  ForEachInRuns(object.chunks(), 0, object.chunk_count(), [&](uint64_t, uint64_t sequence) {
    claim(sequence);
    const auto record = shard.chunks().GetChunk(sequence);
    if (!record.has_value()) return;
    const PieceSet pieces = PiecesOf(shard.chunks(), sequence, *record);
    for (uint32_t i = 0; i < pieces.layout.profile.fragments(); ++i) {
      if (!pieces.bundle.has_value() || !pieces.bundle->IsLiveMember(i)) claim(pieces.piece(i));
    }
  });
  const size_t cost = 1 + object.chunk_count();
  visits_ += cost;
  return cost;
}

bool ChunkOwnerSearch::Step(const MasterMachine& machine, uint64_t visits_max) {
  const uint64_t until = std::min(visits_ + visits_max, kVisitsMax);
  while (!wanted_.empty()) {
    const auto& [id, wanted] = *wanted_.begin();
    const Shard* const shard = id.value() < machine.shard_count() ? machine.FindShard(id) : nullptr;
    if (shard == nullptr || !shard->owned() || wanted.empty() ||
        cursor_.table() == ShardCursor::Table::kDeleted) {
      wanted_.erase(wanted_.begin());
      cursor_ = {};
      continue;
    }
    if (visits_ >= until) return visits_ < kVisitsMax;
    size_t visits_left = until - visits_;
    const auto visit = [&](const ObjectRecord& object) { return Visit(*shard, object); };
    // A damaged database only leaves chunks without a name; `status` reports the damage.
    cursor_.Step(*shard, visits_left, visit, [](const DoomedEntry&) { return 1; }).IgnoreError();
  }
  return false;
}

}  // namespace ballast::master
