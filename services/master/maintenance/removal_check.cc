// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/removal_check.h"

#include <algorithm>
#include <utility>

namespace ballast::master {

void RemovalCheck::Look(const ChunkStatus& chunk, const ObjectRecord& object) {
  const auto own = [&](const ReplicaStatus& r) {
    return r.server == server_ && !r.damaged && !r.trimmed && !r.missing;
  };
  const auto other = [&](const ReplicaStatus& r) { return r.server != server_ && r.present(); };
  const std::optional<StripeStatus>& stripe = chunk.stripe;
  if ((stripe.has_value() ? stripe->Fragments(own) : chunk.Count(own)) == 0) {
    return;
  }
  const int others = stripe.has_value() ? stripe->Copies(other) : chunk.Count(other);
  if (others < static_cast<int>(stripe.has_value() ? stripe->layout.profile.parity + 1
                                                   : chunk.wanted_replicas)) {
    result_.set_chunks_short(result_.chunks_short() + 1);
  }
  if (others > 0) {
    return;
  }
  result_.set_chunks_lost(result_.chunks_lost() + 1);
  if (!lost_) {
    lost_ = true;
    result_.set_objects_lost(result_.objects_lost() + 1);
    if (result_.keys_lost_size() < kKeysMax) {
      result_.add_keys_lost(std::string(object.key()));
    }
  }
}

bool RemovalCheck::Step(const MasterMachine& machine, const ClusterView& view,
                        absl::FunctionRef<const ShardReports*(ShardId)> reports,
                        size_t visits_max) {
  for (; shard_.value() < machine.shard_count(); BeginShard(shard_.Next())) {
    const Shard* const shard = machine.FindShard(shard_);
    if (shard == nullptr || shard->state() == mlog::SHARD_STATE_NONE) {
      continue;
    }
    // One on its way between groups is known to none of them.
    const ShardReports* const known = shard->owned() ? reports(shard_) : nullptr;
    if (known == nullptr) {
      result_.set_shards_unsettled(result_.shards_unsettled() + 1);
      continue;
    }
    bool paused = false;
    const auto visit = [&](const ObjectRecord& object) {
      if (object.generation() != generation_) {
        generation_ = object.generation();
        position_ = 0;
        lost_ = false;
      }
      paused = visits_max == 0;
      if (paused) {
        return false;
      }
      const uint64_t chunks = object.chunk_count();
      const uint64_t count = std::min<uint64_t>(visits_max, chunks - position_);
      ForEachInRuns(object.chunks(), position_, count, [&](uint64_t, uint64_t chunk) {
        const uint64_t sequence = FirstStored(shard->chunks(), chunk);
        const ChunkRecord* const record = shard->chunks().Find(sequence);
        Look(DiscountMissing(StatusOfChunk(view, *known, ChunkHandle(shard_, sequence), *record)),
             object);
      });
      position_ += count;
      visits_max -= std::max<uint64_t>(count, 1);
      paused = position_ < chunks;
      if (!paused) {
        after_ = std::string(object.position());
      }
      return !paused;
    };
    const auto scan = [&](const ObjectTable& table) {
      return table.all_inline() || table.TryScan("", std::string(after_), visit).ok();
    };
    bool readable = in_versions_ || scan(shard->objects());
    if (readable && !paused) {
      if (!std::exchange(in_versions_, true)) {
        after_.clear();
      }
      readable = scan(shard->versions().records());
    }
    if (paused) {
      return true;
    }
    if (!readable) {
      result_.set_shards_unsettled(result_.shards_unsettled() + 1);
    }
  }
  return false;
}

void RemovalCheck::BeginShard(ShardId shard) {
  shard_ = shard;
  in_versions_ = false;
  after_.clear();
  generation_ = Generation();
}

}  // namespace ballast::master
