// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "common/base/steady_time.h"
#include "common/routing/replica_digest.h"
#include "common/types/ids.h"
#include "protos/chunkserver_control_service.pb.h"
#include "services/master/fleet/liveness.h"
#include "services/master/metadata/chunks/chunk_table.h"

namespace ballast::master {

// Which chunk server holds which chunk, as the servers report it: the replica map of a leader.
//
// Where it is kept. A replica of a known chunk with the right length and checksum costs no memory
// of its own: it is a flag in the chunk's record (ChunkRecord: kLive, or kCorrupt). Everything else
// a server reports (handles the metadata does not know, facts that do not fit, more holders than a
// record has slots) is *special* and lies in a map by (handle, server) with its facts.
//
// Lists. For each (server, shard) there is a list, fed by ShardReports; its stage:
//
//   silent      nothing has come on this stream that says what is held
//   retained    likewise, but it was complete when the same process's stream before broke: digest
//               and count are just those of what is held
//   listing     pages of a full list are coming: all below the last handle has been said
//   complete    what is held here fits digest and count that the server reported last
//   wants list  it does not: the server is asked for its full list
//
//   from                event                                         to
//   complete, retained  a stream of the same process begins           retained
//   any                 any other stream begins                       silent
//   any                 first page                                    listing
//   listing             last page; digest and count fit / do not      complete / wants list
//   listing             handles that do not ascend                    wants list
//   complete, retained  offer of just what is held                    complete
//   any                 offer of nothing: as an empty full list       complete
//   any                 any other offer                               wants list
//   any                 the shard has come to this group              wants list
//   complete            changes, a digest; they fit / do not          complete / wants list
//
// What a report says out of its turn is ignored; digest and count find it out. A list that is not
// complete, and of which nothing comes for `patience`, is asked for in any stage.
//
// A list is *known* if it was complete at some time since this leader began. Until then the flags
// in records may stem from an earlier term and mean nothing.
//
// Guarantees: when a list is complete, the digest of what this class holds for (server, shard)
// equals the one reported last. Absence of anything is never a reason to delete.
// Concurrency: none. Ownership: `catalog` must outlive it.
// Failure: INVALID_ARGUMENT for reports no honest server sends; what slips in the protocol's
// order only leads to questions (NextAsks).
class ReplicaMap {
 public:
  explicit ReplicaMap(ChunkCatalog& catalog) : catalog_(catalog) {}

  // --- feeding

  // The server's reports begin anew (new stream, or new process): no list is complete.
  void OnStreamBegan(ServerIndex server, Liveness::Holder holder, SteadyTime now);
  // The server is gone from the registry.
  void OnServerForgotten(ServerIndex server);
  // False: nothing is placed on the server, so what it claims to hold does not contradict the
  // metadata. True until this is called.
  void SetManaged(ServerIndex server, bool managed);

  struct Ingested {
    uint64_t appeared = 0;         // replicas not held before
    std::vector<ChunkHandle> odd;  // known chunks whose replica vanished here or turned out corrupt
    bool done = true;              // false: the same again, with the same cursor
  };
  // How far a report has been taken in. Its fields are ReplicaMap' own.
  struct Cursor {
    bool begun = false;
    int replica = 0;
    int removed = 0;
  };
  // `work` bounds one call, and what was done is taken off it: a replica taken in costs
  // kReplicaWork, a record only looked at 1. A call exceeds it by little more than a page of
  // records.
  static constexpr int64_t kReplicaWork = 8;
  static constexpr int64_t kNoBound = std::numeric_limits<int64_t>::max() / 2;
  // Takes a report in, from `cursor` on. Requires: work > 0.
  absl::StatusOr<Ingested> Ingest(ServerIndex server, const v1::ShardReport& report, Cursor& cursor,
                                  int64_t& work, SteadyTime now);
  // How far the lists that a report did not name have been emptied.
  struct EmptyCursor {
    ShardId next;
    Cursor list;
  };
  // The server's report was complete in one message and named the shards in `named` (sorted): the
  // lists of all others are complete and empty.
  Ingested IngestEmptyLists(ServerIndex server, absl::Span<const ShardId> named,
                            EmptyCursor& cursor, int64_t& work, SteadyTime now);

  // The shards whose full list the server should send, ascending: at once what does not fit, after
  // `patience` what did not come or stopped coming. None is asked for twice within `patience`.
  std::vector<ShardId> NextAsks(ServerIndex server, SteadyTime now, absl::Duration patience,
                                size_t asks_max);
  // The server says what all its lists together sum up to. True if it should tell each shard's
  // digest: all lists are complete, and yet the sum is another. At most once within `patience`.
  bool WantsAllDigests(ServerIndex server, uint64_t digest, uint64_t count, SteadyTime now,
                       absl::Duration patience);

  // What this server said of the chunk is kept beside the chunk's record; its slot there is free
  // unless the server is logged.
  void GiveUpSlot(ServerIndex server, ChunkHandle handle);
  // Replicas beside the record get its free slots, if `may` says so of their servers.
  void FillSlots(ChunkHandle handle, absl::FunctionRef<bool(ServerIndex)> may);

  // The server has checked the whole chunk just now, and it is sound.
  void OnVerified(ServerIndex server, ChunkHandle handle);

  // --- in step with the log (ChunkObserver)
  // -------------------------------------------------------
  void OnChunkAdded(ChunkHandle handle, ChunkRecord& record);
  // OnChunkAdded for a chunk that was just written. Its unreported replicas are awaited until their
  // servers report them, their removal, or a full list.
  void OnChunkSealed(ChunkHandle handle, ChunkRecord& record);
  void OnChunkRemoved(ChunkHandle handle, const ChunkRecord& record);
  // The shard's records have come, were replaced or are no longer ours: its lists must be sent anew, and
  // are asked for at once.
  void OnShardReplaced(ShardId shard);

  // --- reading
  // ------------------------------------------------------------------------------------
  bool IsComplete(ServerIndex server, ShardId shard) const;
  bool IsKnown(ServerIndex server, ShardId shard) const;
  // IsKnown by server index; servers beyond its end are not known. Valid until the next change.
  const std::vector<bool>& KnownServers(ShardId shard) const;
  // Replicas the server reported, of this group's shards.
  uint64_t ReplicaCount(ServerIndex server) const;
  // Likewise, or none unless all its lists are complete.
  std::optional<uint64_t> WholeCount(ServerIndex server);
  // What the server says it holds of this handle.
  std::optional<ReplicaFacts> HeldFacts(ServerIndex server, ChunkHandle handle) const;

  struct Special {
    ChunkHandle handle;
    ServerIndex server;
    ReplicaFacts facts;
  };
  // Visits special replicas from (handle, server) on, in order, until `visit` returns false.
  void ForEachSpecial(ChunkHandle handle, ServerIndex server,
                      absl::FunctionRef<bool(const Special&)> visit) const;
  size_t special_count() const { return specials_.size(); }
  // Some managed server reports a chunk above all that the shard's metadata had given out when it
  // was reported: the metadata is older than the chunks, or not theirs. Then nothing it says of what
  // is not needed can be relied on, though new writes should take the mark past that chunk, until
  // the shard has skipped it (master_log.proto: SkipHandles) or nobody reports it any more.
  bool HasChunksAbove(ShardId shard) { return FirstAbove(shard).has_value(); }
  // The lowest such chunk of each shard that has any.
  std::vector<ChunkHandle> ChunksAbove();

 private:
  enum class Stage : uint8_t { kSilent, kRetained, kListing, kComplete, kWantsList };
  struct List {
    ReplicaDigest digest;        // of what is held; while listing: of what was said so far
    uint64_t next_sequence = 0;  // while listing: everything below has been said
    SteadyTime heard_at;         // while listing: when it last went on
    SteadyTime next_ask_at;      // not asked for before
    uint32_t count = 0;          // as `digest`
    Stage stage = Stage::kSilent;
    bool known = false;
    // What is held here is what the process that reports has said.
    bool IsAsTold() const { return stage == Stage::kComplete || stage == Stage::kRetained; }
  };
  struct Server {
    Liveness::Holder holder;
    SteadyTime began_at;  // the stream
    std::map<ShardId, List> lists;
    std::optional<SteadyTime> digests_asked_at;
    // Over the lists of all owned shards; worked out when it is needed.
    bool summed = false;
    bool all_complete = false;
    uint64_t digest = 0;
    uint64_t count = 0;
  };
  using SpecialKey = std::pair<ChunkHandle, ServerIndex>;
  // One list at work.
  struct Scope {
    ServerIndex server;
    ShardId shard;
    List& list;
    int64_t& work;  // what is left of it
    SteadyTime now;
    Ingested out;
  };

  const List* FindList(ServerIndex server, ShardId shard) const;
  Scope ScopeOf(ServerIndex server, ShardId shard, int64_t& work, SteadyTime now);
  void SumUp(Server& server) const;

  // --- stages
  static void BeginList(List& list);
  // Nothing is held from where an open list stands up to `sequence`; false: there is more to do.
  bool SkipTo(Scope& at, uint64_t sequence);
  // Likewise up to its end, with which it is compared.
  bool EndList(Scope& at, const v1::ShardReport& report);
  // Compares what is held with what was reported: complete, or wanted.
  void Settle(Scope& at, const v1::ShardReport& report);
  // Each takes its kind of report on; false: there is more to do.
  bool TakeReplicas(Scope& at, const v1::ShardReport& report, Cursor& cursor);
  bool TakeRemovals(Scope& at, const v1::ShardReport& report, Cursor& cursor);
  bool TakeOffer(Scope& at, const v1::ShardReport& report, Cursor& cursor);

  // --- what is held
  // Takes one replica in. `counted`: what is held is in the list's digest, and is to stay so.
  void Put(Scope& at, const v1::ReplicaReport& replica, bool counted);
  // Records that the server does not hold anything in [begin, end), as far as the work allows;
  // returns from where on there is more to do.
  uint64_t Sweep(Scope& at, uint64_t begin, uint64_t end, bool counted);
  void SweepWindow(Scope& at, uint64_t begin, uint64_t end, bool counted);
  void FillSlots(ChunkHandle handle, ChunkRecord& record, absl::FunctionRef<bool(ServerIndex)> may);
  // What `record` says of the server's replica goes to the special ones.
  void KeepBeside(ServerIndex server, ChunkHandle handle, const ChunkRecord& record);
  // The first sequence from `sequence` on with a record or a special replica of any server.
  std::optional<uint64_t> NextFrom(ShardId shard, uint64_t sequence) const;
  // Does nothing if there is no such record.
  void UpdateRecord(ChunkHandle handle, absl::FunctionRef<void(ChunkRecord&)> change);

  ChunkCatalog& catalog_;
  std::map<ServerIndex, Server> servers_;
  void SetKnown(ServerIndex server, ShardId shard, List& list);
  void NoteAbove(ChunkHandle handle, ServerIndex server);
  std::optional<ChunkHandle> FirstAbove(ShardId shard);
  // The lists' `known` again, by shard and server index.
  std::map<ShardId, std::vector<bool>> known_;
  struct SpecialReplica {
    ReplicaFacts facts;
    bool verified = false;
  };
  absl::btree_map<SpecialKey, SpecialReplica> specials_;
  std::set<ServerIndex> unmanaged_;
  // The lowest replica above the mark on a managed server, by shard; it may be gone or skipped by
  // now.
  std::map<ShardId, SpecialKey> above_;
};

}  // namespace ballast::master
