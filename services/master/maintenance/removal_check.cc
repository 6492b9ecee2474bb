// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/removal_check.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"

namespace ballast::master {
namespace {

// Of a chunk that a server has a part of. A stripe counts as the replicas that survive as many losses.
struct Copies {
  int wanted = 0;
  int others = 0;  // without the server
};

std::optional<Copies> CopiesWithout(ServerIndex server, const ChunkStatus& chunk) {
  const auto own = [&](const ReplicaStatus& r) {
    return r.server == server && !r.damaged && !r.trimmed && !r.missing;
  };
  const auto other = [&](const ReplicaStatus& r) { return r.server != server && r.present(); };
  const std::optional<StripeStatus>& stripe = chunk.stripe;
  if ((stripe.has_value() ? stripe->Fragments(own) : chunk.Count(own)) == 0) {
    return std::nullopt;
  }
  return stripe.has_value()
             ? Copies{static_cast<int>(stripe->layout.profile.parity + 1), stripe->Copies(other)}
             : Copies{static_cast<int>(chunk.wanted_replicas), chunk.Count(other)};
}

ChunkStatus StatusOf(const Shard& shard, const ClusterView& view, const ShardReports& reports,
                     uint64_t chunk) {
  const uint64_t sequence = FirstStored(shard.chunks(), chunk);
  return DiscountMissing(StatusOfChunk(view, reports, ChunkHandle(shard.id(), sequence),
                                       *shard.chunks().Find(sequence)));
}

}  // namespace

void RemovalCheck::Look(const ChunkStatus& chunk, const ObjectRecord& object) {
  const std::optional<Copies> copies = CopiesWithout(server_, chunk);
  if (!copies.has_value()) {
    return;
  }
  if (copies->others < copies->wanted) {
    result_.set_chunks_short(result_.chunks_short() + 1);
  }
  if (copies->others > 0) {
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

// Their number of replicas does not follow a lowered default, so it may exceed the servers that stay.
size_t RemovalCheck::LookAtKept(const Shard& shard, const ClusterView& view,
                                const ShardReports& reports, const Runs& chunks) {
  const auto stays = [this](const ServerView& server) {
    return server.server != server_ && server.live && server.managed && !server.draining;
  };
  size_t count = 0;
  for (const Run& run : chunks) {
    for (uint64_t sequence = run.first; sequence < run.end(); ++sequence, ++count) {
      const ChunkStatus chunk = StatusOf(shard, view, reports, sequence);
      const std::optional<Copies> copies = CopiesWithout(server_, chunk);
      if (!copies.has_value() || copies->others >= copies->wanted) {
        continue;
      }
      const bool can_be_saved =
          chunk.stripe.has_value()
              ? chunk.stripe->Copies([](const ReplicaStatus& r) { return r.present(); }) > 0
              : copies->others < absl::c_count_if(view.servers(), stays);
      result_.set_chunks_short(result_.chunks_short() + (can_be_saved ? 1 : 0));
    }
  }
  return count;
}

bool RemovalCheck::LookAtDeleted(const Shard& shard, const ClusterView& view,
                                 const ShardReports& reports, size_t& visits_max) {
  const DoomedList::Entries& entries = shard.doomed().entries();
  for (auto it = entries.lower_bound(*next_doomed_); it != entries.end(); ++it) {
    if (visits_max == 0) {
      next_doomed_ = it->first;
      return false;
    }
    const DoomedEntry& entry = it->second;
    const bool restorable = !entry.removing && entry.undo != mlog::Doomed::UNDO_UNSPECIFIED;
    visits_max -=
        std::min(visits_max, restorable ? LookAtKept(shard, view, reports, entry.chunks) : 1);
  }
  return true;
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
    // In the order in which chunks change their owners, so that none escapes.
    if (!std::exchange(parts_seen_, true)) {
      shard->drafts().ForEach([&](const Draft& draft) {
        if (draft.finished()) {
          visits_max -= std::min(visits_max, LookAtKept(*shard, view, *known, draft.PrefixRuns()));
        }
      });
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
        Look(StatusOf(*shard, view, *known, chunk), object);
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
    if (readable && !paused && !next_doomed_.has_value()) {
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
      continue;
    }
    if (!next_doomed_.has_value()) {
      next_doomed_.emplace(0, Generation());
    }
    if (!LookAtDeleted(*shard, view, *known, visits_max)) {
      return true;
    }
  }
  return false;
}

void RemovalCheck::BeginShard(ShardId shard) {
  shard_ = shard;
  parts_seen_ = in_versions_ = false;
  next_doomed_.reset();
  after_.clear();
  generation_ = Generation();
}

}  // namespace ballast::master
