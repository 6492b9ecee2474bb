// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "common/types/ids.h"
#include "services/master/fleet/cluster_view.h"
#include "services/master/metadata/chunks/bundle_table.h"
#include "services/master/metadata/chunks/chunk_table.h"
#include "services/master/metadata/chunks/runs.h"

namespace ballast::master {

// The stored records that protect each other: the fragments of a stripe, the members and parity of a
// bundle, or a replicated chunk alone as 1+0. Any layout.profile.data of them restore the others.
struct PieceSet {
  uint64_t name = 0;    // the sequence of the chunk, or of a bundle's first parity
  StripeLayout layout;  // of a bundle, only the profile applies
  std::optional<Bundle> bundle;

  uint64_t piece(uint32_t index) const {
    return bundle.has_value() ? bundle->piece(index) : layout.first + index;
  }
  // Requires: it is a piece.
  uint32_t IndexOf(uint64_t sequence) const {
    return bundle.has_value() ? bundle->IndexOf(sequence)
                              : static_cast<uint32_t>(sequence - layout.first);
  }
  // fn(uint32_t index, const ChunkRecord&) for each piece, in order.
  template <typename Fn>
  void ForEach(const ChunkTable& table, const Fn& fn) const {
    if (bundle.has_value()) {
      for (uint32_t i = 0; i < bundle->piece_count(); ++i) fn(i, *table.Get(piece(i)));
      return;
    }
    table.ForEach(layout.first, layout.end(), [&](uint64_t sequence, const ChunkRecord& record) {
      fn(IndexOf(sequence), record);
    });
  }
};

// The set of any record of `table`, including a coded chunk.
inline PieceSet PiecesOf(const ChunkTable& table, uint64_t sequence, const ChunkRecord& record) {
  if (const auto stripe = record.stripe()) return {sequence, *stripe, std::nullopt};
  if (record.wanted_replicas() == 1) {
    const std::optional<CodedChunk> owner = table.StripeOfFragment(sequence);
    if (owner.has_value()) return {owner->sequence, owner->layout, std::nullopt};
  }
  std::optional<Bundle> bundle =
      table.bundles().empty() ? std::nullopt : table.bundles().Of(sequence);
  if (!bundle.has_value()) return {sequence, {sequence, {}}, std::nullopt};
  const StripeLayout layout{bundle->first_parity, bundle->profile};
  return {layout.first, layout, std::move(bundle)};
}

// What a leader knows now of one replica of a chunk.
// At most one of counts, expected, trimmed, damaged is true.
struct ReplicaStatus {
  ServerIndex server;
  int position = -1;      // of its server in the ClusterView it was made with, if any
  bool logged = false;    // the log names it as a location
  bool trimmed = false;   // the log has a trim of it
  bool counts = false;    // reported sound in this term, by a server that is not dead
  bool expected = false;  // would count, but its server has not reported it
  bool missing = false;   // expected, although its server would have reported it (IsMissing)
  bool damaged = false;   // reported damaged, or with other facts than the log's
  bool verified = false;  // counts, and its server has checked all of it lately
  bool alive = false;     // its server is alive, not only suspect
  bool current = false;   // its server's list of the shard is complete on its present session
  bool draining = false;  // present, on a server that is to be emptied
  bool away = false;      // present, on a server whose process has probably ended

  // There is no need for another one in its place,
  bool present() const { return counts || expected; }
  // not even if no other is left.
  bool at_hand() const { return present() && !away; }
  // Sound as far as is remembered: good enough to begin a trim that relies on it. Before anything
  // is deleted its server must read it again (TrimPlanner).
  bool firm() const { return verified && current && alive; }
};

// What a replica's standing depends on beside its record.
struct ReplicaHolder {
  bool live = false;      // registered for placement, and alive or suspect
  bool alive = false;     // not only suspect
  bool away = false;      // suspect, and its process has probably ended
  bool draining = false;  // to be emptied
  bool known = false;     // its list of the shard was complete in this term; before, the live flags
                          // of records may be an earlier term's
  bool trimmed = false;
};

// Whether a logged replica is absent from its server's full list, or was reported as removed.
// `list_known`: ReplicaHolder::known.
inline bool IsMissing(uint8_t flags, bool list_known) {
  return list_known && flags == ChunkRecord::kLogged;
}

// The one rule for which replicas count, for repair, rebalancing, trims, status and explanations.
// `flags`: of the replica's record (ChunkRecord::Flag).
inline ReplicaStatus JudgeReplica(ServerIndex server, uint8_t flags, const ReplicaHolder& holder) {
  ReplicaStatus status;
  status.server = server;
  status.logged = (flags & ChunkRecord::kLogged) != 0;
  status.trimmed = holder.trimmed;
  status.alive = holder.alive;
  if (!holder.live || holder.trimmed) {
    return status;
  }
  status.damaged = holder.known && (flags & ChunkRecord::kCorrupt) != 0;
  status.counts = holder.known && (flags & ChunkRecord::kLive) != 0;
  status.expected = status.logged && !status.counts && !status.damaged;
  status.missing = IsMissing(flags, holder.known);
  status.verified = status.counts && (flags & ChunkRecord::kVerified) != 0;
  status.draining = status.present() && holder.draining;
  status.away = status.present() && holder.away;
  return status;
}

// The stripes and bundles whose parity has failed a check, each by the handle of its `layout.first`.
using WrongParity = std::set<ChunkHandle>;

// The stripe that a fragment belongs to. Only stripes with parity have one. A bundle is judged as a
// stripe whose fragments are its pieces; `chunk` and `layout` are then as in PieceSet.
struct StripeStatus {
  struct Holder {
    uint32_t index = 0;  // of the fragment
    ReplicaStatus replica;
  };

  ChunkHandle chunk;
  StripeLayout layout;
  uint32_t index = 0;                                  // of the fragment that this describes
  absl::InlinedVector<Holder, kFragmentsMax> holders;  // of all fragments, by index
  std::optional<Bundle> bundle = std::nullopt;
  bool broken = false;  // the bundle has wrong parity, or too few present pieces to decode
  // Nothing relies on its parity. A rebuild still tries it, since some of it may be right.
  bool wrong_parity = false;
  StorageClass storage_class = StorageClass::kStandard;  // of the fragment that this describes

  bool bundled() const { return bundle.has_value(); }
  // The fragment is a whole chunk of an object, and can be read without its siblings.
  bool is_member() const { return bundled() && bundle->IsLiveMember(index); }
  bool dissolving() const { return bundled() && bundle->draining; }
  // The member is getting its replicas back, and these are placed without regard to siblings.
  bool unbundling() const { return (dissolving() || broken) && is_member(); }

  ChunkHandle HandleOf(uint32_t fragment) const {
    return ChunkHandle(chunk.shard(),
                       bundled() ? bundle->piece(fragment) : layout.first + fragment);
  }
  bool complete() const {
    return !wrong_parity && Fragments([](const ReplicaStatus& r) { return r.at_hand(); }) ==
                                static_cast<int>(layout.profile.fragments());
  }
  // Bit i: piece i of a bundle has several staying replicas, so its place is still open.
  uint32_t UnplacedMask() const {
    if (!bundled()) return 0;
    uint32_t once = 0;
    uint32_t twice = 0;
    for (const Holder& holder : holders) {
      if (!holder.replica.present() || holder.replica.draining) continue;
      twice |= once & (1u << holder.index);
      once |= 1u << holder.index;
    }
    return twice;
  }
  // Different fragments with such a replica: a second replica of a fragment adds no redundancy.
  template <typename Predicate>
  int Fragments(Predicate predicate) const {
    uint32_t found = 0;
    for (const Holder& holder : holders)
      found |= (predicate(holder.replica) ? 1u : 0u) << holder.index;
    return std::popcount(found);
  }
  // The number of replicas that would survive as many losses as such fragments; 0: too few to decode.
  template <typename Predicate>
  int Copies(Predicate predicate) const {
    const int copies = Fragments(predicate) + 1 - static_cast<int>(layout.profile.data);
    return std::max(wrong_parity ? std::min(copies, 1) : copies, 0);
  }
  bool readable() const {
    return Copies([](const ReplicaStatus& r) { return r.counts; }) > 0;
  }
  // Other fragments with such a replica, present ones only. Unplaced pieces do not count, because
  // their replicas may cover all servers.
  template <typename Predicate>
  int Siblings(Predicate predicate) const {
    if (unbundling()) return 0;
    const uint32_t ignored = UnplacedMask() | (1u << index);
    int count = 0;
    for (const Holder& holder : holders) {
      if ((ignored >> holder.index & 1) != 0) continue;
      count += holder.replica.present() && predicate(holder.replica) ? 1 : 0;
    }
    return count;
  }
  bool HasSiblingOn(ServerIndex server) const {
    return Siblings([server](const ReplicaStatus& r) { return r.server == server; }) > 0;
  }
  // Whether the fragment, on the server at this position, shares neither its server with a sibling nor
  // its domain with too many. Requires: the status was made with `view`.
  bool FitsAt(const ClusterView& view, size_t position) const {
    const int beside = Siblings([&](const ReplicaStatus& r) {
      return !r.draining &&
             view.DomainAt(static_cast<size_t>(r.position)) == view.DomainAt(position);
    });
    return !HasSiblingOn(view.at(position).server) &&
           beside <
               static_cast<int>(view.FragmentsPerDomain(layout.profile.fragments(), storage_class));
  }
};

// Where a chunk is: every server that is known to hold it or to have held it, in any standing.
struct ChunkStatus {
  ChunkHandle handle;
  uint32_t length_bytes = 0;
  Crc32c crc32c;
  uint32_t wanted_replicas = 0;
  // There are as many holders as a record can name, so another one would not be seen.
  bool full = false;
  absl::InlinedVector<ReplicaStatus, ChunkRecord::kSlots> replicas;
  std::optional<StripeStatus> stripe = std::nullopt;  // if it is a fragment
  StorageClass storage_class = StorageClass::kStandard;

  // Its loss deletes its object, and is no fault of the store.
  bool IsExpendable(const ClusterView& view) const {
    return view.classes().expendable(storage_class) && wanted_replicas == 1 && !stripe.has_value();
  }
  // Whether a replica is to stay, and outside the chunk's home. Requires: the status was made with `view`.
  bool IsDisplaced(const ClusterView& view, const ReplicaStatus& replica) const {
    return replica.present() && !replica.draining &&
           !view.IsHome(storage_class, static_cast<size_t>(replica.position));
  }
  int CountDisplaced(const ClusterView& view) const {
    if (view.classes().tier(storage_class) == 0) return 0;
    return Count([&](const ReplicaStatus& r) { return IsDisplaced(view, r); });
  }
  bool bundled() const { return stripe.has_value() && stripe->bundled(); }
  bool unbundling() const { return stripe.has_value() && stripe->unbundling(); }
  // Draining a bundle frees space, so its copies may use some of what a server keeps free.
  bool may_use_reserve() const { return unbundling() && stripe->dissolving(); }
  // Its siblings decide where it may be, and not its other replicas.
  bool placed_as_fragment() const { return stripe.has_value() && !stripe->unbundling(); }
  // The number of replicas that would survive as many losses as its data does on such replicas.
  template <typename Predicate>
  int Copies(Predicate predicate) const {
    if (!stripe.has_value()) return Count(predicate);
    return std::max(stripe->Copies(predicate), stripe->is_member() ? Count(predicate) : 0);
  }
  int copies_at_hand() const {
    return Copies([](const ReplicaStatus& r) { return r.at_hand(); });
  }

  // It has no replica to copy, and its siblings can restore it.
  bool rebuildable() const { return stripe.has_value() && counting() == 0 && stripe->readable(); }

  int counting() const {
    return Count([](const ReplicaStatus& r) { return r.counts; });
  }
  int present() const {
    return Count([](const ReplicaStatus& r) { return r.present(); });
  }
  int at_hand() const {
    return Count([](const ReplicaStatus& r) { return r.at_hand(); });
  }
  // Those that are present and are to stay.
  int staying() const {
    return Count([](const ReplicaStatus& r) { return r.present() && !r.draining; });
  }
  bool any_damaged() const {
    return Count([](const ReplicaStatus& r) { return r.damaged; }) > 0;
  }
  // Null if nothing is known of it there.
  const ReplicaStatus* Find(ServerIndex server) const {
    for (const ReplicaStatus& replica : replicas) {
      if (replica.server == server) return &replica;
    }
    return nullptr;
  }
  template <typename Predicate>
  int Count(Predicate predicate) const {
    int count = 0;
    for (const ReplicaStatus& replica : replicas) count += predicate(replica) ? 1 : 0;
    return count;
  }
};

// The chunk as an operator is to see it: missing replicas are not present. Planners go on expecting
// them until LocationPlanner has dropped their locations, because a full list can cross a write.
inline ChunkStatus DiscountMissing(ChunkStatus chunk) {
  const auto discount = [](ReplicaStatus& replica) {
    if (replica.missing) replica.expected = replica.draining = replica.away = false;
  };
  for (ReplicaStatus& replica : chunk.replicas) discount(replica);
  if (chunk.stripe.has_value()) {
    for (StripeStatus::Holder& holder : chunk.stripe->holders) discount(holder.replica);
  }
  return chunk;
}

// Judges each replica of `record` by what `holder(ServerIndex)` says (ReplicaHolder).
template <typename HolderOf>
ChunkStatus StatusOfChunk(ChunkHandle handle, const ChunkRecord& record, HolderOf&& holder) {
  ChunkStatus chunk;
  chunk.handle = handle;
  chunk.length_bytes = record.length_bytes();
  chunk.crc32c = record.crc32c();
  chunk.wanted_replicas = record.wanted_replicas();
  chunk.storage_class = record.storage_class();
  record.ForEachReplica([&](ServerIndex server, uint8_t flags) {
    chunk.replicas.push_back(JudgeReplica(server, flags, holder(server)));
  });
  chunk.full = chunk.replicas.size() == static_cast<size_t>(ChunkRecord::kSlots);
  return chunk;
}

// The status of a record of `table`, with its stripe. `judge(handle, record)` gives one without.
template <typename Judge>
ChunkStatus StatusWithStripe(const ChunkTable& table, ChunkHandle handle, const ChunkRecord& record,
                             const Judge& judge, const WrongParity* wrong = nullptr) {
  ChunkStatus chunk = judge(handle, record);
  const PieceSet pieces = PiecesOf(table, handle.sequence(), record);
  if (!pieces.layout.profile.coded()) return chunk;
  StripeStatus& stripe = chunk.stripe.emplace();
  stripe.chunk = ChunkHandle(handle.shard(), pieces.name);
  stripe.layout = pieces.layout;
  stripe.index = pieces.IndexOf(handle.sequence());
  stripe.bundle = pieces.bundle;
  stripe.storage_class = record.storage_class();
  pieces.ForEach(table, [&](uint32_t index, const ChunkRecord& fragment) {
    const ChunkStatus status = judge(stripe.HandleOf(index), fragment);
    for (const ReplicaStatus& replica : status.replicas) stripe.holders.push_back({index, replica});
  });
  stripe.wrong_parity =
      wrong != nullptr && wrong->contains(ChunkHandle(handle.shard(), pieces.layout.first));
  const auto present = [](const ReplicaStatus& r) { return r.present(); };
  stripe.broken = stripe.bundled() && (stripe.wrong_parity || stripe.Copies(present) == 0);
  if (!stripe.unbundling()) chunk.wanted_replicas = 1;
  return chunk;
}

// The record through which a chunk's redundancy is judged: its own, or its first fragment's.
inline uint64_t FirstStored(const ChunkTable& table, uint64_t sequence) {
  const std::optional<StripeLayout> stripe = table.GetChunk(sequence)->stripe();
  return stripe.has_value() ? stripe->first : sequence;
}

// What servers have reported of one shard, and its trims.
struct ShardReports {
  const std::vector<bool>* known = nullptr;  // by server index: ReplicaHolder::known
  const TrimSet* trims = nullptr;            // null: none
  const ChunkTable* chunks = nullptr;        // null: stripes are not looked for
  const WrongParity* wrong_parity = nullptr;

  bool Knows(ServerIndex server) const {
    return server.value() < known->size() && (*known)[server.value()];
  }
};

inline ChunkStatus StatusOfRecord(const ClusterView& view, const ShardReports& shard,
                                  ChunkHandle handle, const ChunkRecord& record) {
  const bool any_trims = shard.trims != nullptr && shard.trims->size() > 0;
  ChunkStatus chunk = StatusOfChunk(handle, record, [&](ServerIndex server) {
    const ServerView* const own = view.Find(server);
    return ReplicaHolder{.live = own != nullptr && own->live,
                         .alive = own != nullptr && own->alive,
                         .away = own != nullptr && own->away,
                         .draining = own != nullptr && own->draining,
                         .known = shard.Knows(server),
                         .trimmed = any_trims && shard.trims->Contains(handle.sequence(), server)};
  });
  for (ReplicaStatus& replica : chunk.replicas) {
    replica.position = view.PositionOf(replica.server);
  }
  return chunk;
}

// The status of a chunk for planners, who look at very many of them: with positions in `view`, and
// without `current`.
inline ChunkStatus StatusOfChunk(const ClusterView& view, const ShardReports& shard,
                                 ChunkHandle handle, const ChunkRecord& record) {
  const auto judge = [&](ChunkHandle one, const ChunkRecord& its) {
    return StatusOfRecord(view, shard, one, its);
  };
  return shard.chunks == nullptr
             ? judge(handle, record)
             : StatusWithStripe(*shard.chunks, handle, record, judge, shard.wrong_parity);
}

// What a walk over chunks looks at.
struct ChunkWorld {
  ChunkCatalog& catalog;
  const ClusterView& view;
  // Null for shards that are not settled (Fleet::IsSettled): they are passed over, since
  // unknown is not lost.
  absl::FunctionRef<const ShardReports*(ShardId)> reports;
  uint32_t heat_epoch = 0;  // chunk_table.h
};

// A walk over all chunks of a group, a bounded number at a time, in the order of handles. Chunks
// that come or go while it is under way are seen or not. Heat is brought up to date as it goes.
// Concurrency: none.
class ChunkWalk {
 public:
  // Visits at most `visits_max` chunks and a few (less than a page of the table). Adds to `visited`
  // how many. True when the end has been reached; the next step begins anew.
  bool Step(const ChunkWorld& world, size_t visits_max, size_t& visited,
            absl::FunctionRef<void(const ShardReports&, ChunkHandle, const ChunkRecord&)> visit) {
    for (const ShardId shard : world.catalog.owned_shards()) {
      if (shard < shard_) continue;
      if (shard > shard_) {
        shard_ = shard;
        sequence_ = 0;
      }
      const ShardReports* const reports = world.reports(shard);
      ChunkTable* const table = world.catalog.chunks(shard);
      if (reports == nullptr || table == nullptr) {
        ++skipped_;
        shard_ = shard.Next();
        sequence_ = 0;
        continue;
      }
      while (const std::optional<uint64_t> first = table->FirstFrom(sequence_)) {
        if (visited >= visits_max) {
          return false;
        }
        const uint64_t end = (*first / ChunkTable::kPageRecords + 1) * ChunkTable::kPageRecords;
        table->DecayHeat(*first, end, world.heat_epoch);
        table->ForEach(*first, end, [&](uint64_t sequence, const ChunkRecord& record) {
          ++visited;
          visit(*reports, ChunkHandle(shard, sequence), record);
        });
        sequence_ = end;
      }
      shard_ = shard.Next();
      sequence_ = 0;
    }
    Restart();
    return true;
  }

  void Restart() {
    shard_ = ShardId(0);
    sequence_ = 0;
    skipped_before_ = std::exchange(skipped_, 0);
  }
  // Nothing was looked at yet.
  bool at_start() const { return shard_ == ShardId(0) && sequence_ == 0; }
  // Shards that the last whole walk passed over.
  uint64_t skipped_shards() const { return skipped_before_; }

 private:
  ShardId shard_;
  uint64_t sequence_ = 0;
  uint64_t skipped_ = 0;
  uint64_t skipped_before_ = 0;
};

}  // namespace ballast::master
