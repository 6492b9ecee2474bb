// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/balance/removal_check.h"

#include <algorithm>
#include <optional>
#include <string>

#include "absl/algorithm/container.h"

namespace ballast::master {
namespace {

// Of a chunk that the servers have a part of. A stripe counts as the replicas that survive as many losses.
struct Copies {
  int wanted = 0;
  int others = 0;  // without the servers
};

// A lower bound for a member, whose bundle may have several pieces on one server while it is drained:
// each server counts for one piece, and pieces without a choice come first.
template <typename Predicate>
int CopiesOfMember(const ChunkStatus& member, Predicate remains) {
  StripeStatus apart = *member.stripe;
  const uint32_t unplaced = apart.UnplacedMask();
  apart.holders.clear();
  std::set<ServerIndex> servers;
  for (uint32_t pieces : {~unplaced, unplaced}) {
    for (const StripeStatus::Holder& holder : member.stripe->holders) {
      if ((pieces >> holder.index & 1) != 0 && remains(holder.replica) &&
          servers.insert(holder.replica.server).second) {
        pieces &= ~(1u << holder.index);
        apart.holders.push_back(holder);
      }
    }
  }
  return std::max(
      {apart.Copies(remains), member.Count(remains), std::min(member.Copies(remains), 1)});
}

std::optional<Copies> CopiesWithout(const std::set<ServerIndex>& servers,
                                    const ChunkStatus& chunk) {
  const auto own = [&](const ReplicaStatus& r) {
    return servers.contains(r.server) && !r.damaged && !r.trimmed && !r.missing;
  };
  const auto other = [&](const ReplicaStatus& r) {
    return !servers.contains(r.server) && r.present();
  };
  const std::optional<StripeStatus>& stripe = chunk.stripe;
  if ((stripe.has_value() ? stripe->Fragments(own) : chunk.Count(own)) == 0) {
    return std::nullopt;
  }
  if (stripe.has_value() && stripe->wrong_parity) {
    StripeStatus data = *stripe;
    for (StripeStatus::Holder& holder : data.holders) {
      if (holder.index >= data.layout.profile.data) holder.replica = {};
    }
    return Copies{static_cast<int>(data.layout.profile.parity + 1),
                  chunk.bundled() ? chunk.Count(other) : data.Copies(other)};
  }
  return stripe.has_value()
             ? Copies{static_cast<int>(stripe->layout.profile.parity + 1),
                      chunk.bundled() ? CopiesOfMember(chunk, other) : chunk.Copies(other)}
             : Copies{static_cast<int>(chunk.wanted_replicas), chunk.Count(other)};
}

ChunkStatus StatusOf(const Shard& shard, const ClusterView& view, const ShardReports& reports,
                     uint64_t chunk) {
  const uint64_t sequence = FirstStored(shard.chunks(), chunk);
  return DiscountMissing(StatusOfChunk(view, reports, ChunkHandle(shard.id(), sequence),
                                       *shard.chunks().Get(sequence)));
}

}  // namespace

void RemovalCheck::Look(const ChunkStatus& chunk, const ObjectRecord& object) {
  const std::optional<Copies> copies = CopiesWithout(servers_, chunk);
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
  if (!std::exchange(at_.lost, true)) {
    result_.set_objects_lost(result_.objects_lost() + 1);
    if (result_.keys_lost_size() < kKeysMax) {
      result_.add_keys_lost(std::string(object.key()));
    }
  }
}

// They may want more replicas than servers stay: parts do not follow a lowered default.
size_t RemovalCheck::LookAtKept(const Scene& scene, const Runs& chunks) {
  for (const Run& run : chunks) {
    for (uint64_t sequence = run.first; sequence < run.end(); ++sequence) {
      const ChunkStatus chunk = StatusOf(scene.shard, scene.view, scene.reports, sequence);
      const std::optional<Copies> copies = CopiesWithout(servers_, chunk);
      if (!copies.has_value() || copies->others >= copies->wanted ||
          chunk.IsExpendable(scene.view)) {
        continue;
      }
      const bool can_be_saved =
          chunk.stripe.has_value()
              ? chunk.Copies([](const ReplicaStatus& r) { return r.present(); }) > 0
              : copies->others < scene.staying;
      result_.set_chunks_short(result_.chunks_short() + (can_be_saved ? 1 : 0));
    }
  }
  return CountOf(chunks);
}

bool RemovalCheck::LookAtParts(const Scene& scene, size_t& visits_left) {
  while (const Draft* const draft = scene.shard.drafts().After(at_.after_draft)) {
    if (visits_left == 0) return false;
    at_.after_draft = draft->id;
    // An unfinished write cannot be committed if its chunks have too few copies.
    const size_t chunks = draft->finished() ? LookAtKept(scene, draft->PrefixRuns()) : 0;
    visits_left -= std::clamp<size_t>(chunks, 1, visits_left);
  }
  return true;
}

size_t RemovalCheck::LookAtObject(const Scene& scene, const ObjectRecord& object,
                                  size_t visits_left) {
  if (object.generation() != at_.generation) {
    at_.generation = object.generation();
    at_.chunk = 0;
    at_.lost = false;
  }
  const uint64_t count = std::min<uint64_t>(visits_left, object.chunk_count() - at_.chunk);
  ForEachInRuns(object.chunks(), at_.chunk, count, [&](uint64_t, uint64_t chunk) {
    const ChunkStatus status = StatusOf(scene.shard, scene.view, scene.reports, chunk);
    if (!status.IsExpendable(scene.view)) Look(status, object);
  });
  at_.chunk += count;
  return at_.chunk < object.chunk_count() ? ShardCursor::kUnfinished : count;
}

bool RemovalCheck::LookAtEntries(const Scene& scene, size_t& visits_left) {
  const auto visit_object = [&](const ObjectRecord& object) {
    return LookAtObject(scene, object, visits_left);
  };
  const auto visit_deleted = [&](const DoomedEntry& entry) {
    return entry.restorable() ? LookAtKept(scene, entry.chunks) : 1;
  };
  while (!at_.entries.done()) {
    if (visits_left == 0) return false;
    if (!at_.entries.Step(scene.shard, visits_left, visit_object, visit_deleted).ok()) {
      result_.set_shards_unsettled(result_.shards_unsettled() + 1);
      break;
    }
  }
  return true;
}

bool RemovalCheck::Step(const MasterMachine& machine, const ClusterView& view,
                        absl::FunctionRef<const ShardReports*(ShardId)> reports,
                        size_t visits_max) {
  const auto staying =
      static_cast<int>(absl::c_count_if(view.servers(), [this](const ServerView& one) {
        return !servers_.contains(one.server) && one.live && one.managed && !one.draining;
      }));
  for (; shard_.value() < machine.shard_count(); shard_ = shard_.Next(), at_ = {}) {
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
    const Scene scene{*shard, view, *known, staying};
    at_.parts_done = at_.parts_done || LookAtParts(scene, visits_max);
    if (!at_.parts_done || !LookAtEntries(scene, visits_max)) return true;
  }
  return false;
}

}  // namespace ballast::master
