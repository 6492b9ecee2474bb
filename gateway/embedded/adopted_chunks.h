// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "common/base/steady_time.h"
#include "common/types/ids.h"
#include "gateway/remote/cluster_views.h"

namespace ballast::gateway {

// How many replicas a chunk should have.
struct WantedReplicas {
  std::string name;
  ChunkHandle handle;
  uint32_t count = 0;
};

// The chunks that messages name, and which servers of the embedded cluster hold them.
//
// A server holds the names in its last list and the replicas that it received by command, without
// those that it deleted by command. If it goes on listing a deleted name, it does not hold it: the
// reply to its heartbeat names the delete again. Once a list comes without the name, a later list
// may bring it back.
//
// A chunk should have as many replicas as servers ever listed it at the same time, at most
// kReplicasMax. Lists older than `list_age_max` (their servers are dead), replicas received by
// command and replicas that were moved away do not count there: a copy that the cluster made itself
// must not ask for more.
//
// Pure bookkeeping: no I/O. Not thread-safe.
class AdoptedChunks {
 public:
  explicit AdoptedChunks(absl::Duration list_age_max) : list_age_max_(list_age_max) {}

  // --- names ---
  std::optional<ChunkHandle> Find(absl::string_view name) const;
  // The adopted name; for a chunk that was not adopted the text of its handle.
  std::string NameOf(ChunkHandle handle) const;
  bool Knows(ChunkHandle handle) const { return chunks_.contains(handle); }
  // Requires: neither is known. One replica is wanted.
  void Adopt(const std::string& name, ChunkHandle handle);

  // --- who holds what ---
  // Replaces the server's list by that of a heartbeat: adopted chunks, each once. Returns what the
  // server held before and does not hold now, ascending.
  std::vector<ChunkHandle> TakeList(ServerIndex server, absl::Span<const ChunkHandle> listed,
                                    SteadyTime now);
  // The server has carried out a command: it has received, deleted or checked a replica.
  void OnReceived(ServerIndex server, ChunkHandle handle);
  void OnDeleted(ServerIndex server, ChunkHandle handle);
  void OnFoundCorrupt(ServerIndex server, ChunkHandle handle);
  // Its replica was moved to another server. It holds it until it deletes it,
  void OnMovedAway(ServerIndex server, ChunkHandle handle);
  // or is told to keep it after all.
  void OnKept(ServerIndex server, ChunkHandle handle);

  bool Holds(ServerIndex server, ChunkHandle handle) const;
  std::vector<HeldReplica> HeldBy(ServerIndex server) const;  // ascending
  std::vector<ServerIndex> HoldersOf(ChunkHandle handle) const;

  // How a server's last list differs from what it holds because of commands.
  struct Tally {
    uint64_t listed = 0;             // in the list
    uint64_t received_unlisted = 0;  // received by command, and not in the list
    uint64_t deleted_listed = 0;     // deleted by command, and in the list
  };
  Tally TallyOf(ServerIndex server) const;

  // --- replies to heartbeats ---
  // What the server has deleted by command since the last reply, or has listed in spite of that;
  // ascending. Returns each once.
  std::vector<ChunkHandle> TakeDeletesForReply(ServerIndex server);

  // The server was commanded to make a copy; the copy has ended.
  void OnCopyStarted(ServerIndex server, ChunkHandle handle);
  void OnCopyEnded(ServerIndex server, ChunkHandle handle);
  // Copies that are running, ascending. Returns each once.
  std::vector<ChunkHandle> TakeCopiesForReply(ServerIndex server);

  // --- wanted replicas ---
  // Those of `handles` that more servers list at the same time than replicas are wanted.
  std::vector<WantedReplicas> NeedMoreReplicas(absl::Span<const ChunkHandle> handles,
                                               SteadyTime now) const;
  // Requires: adopted.
  void SetWanted(ChunkHandle handle, uint32_t count);

  size_t size() const { return handles_.size(); }

 private:
  enum class Origin : uint8_t {
    kListed,
    kReceived,
    kDeleted,  // not held, but in the last list or not in a reply yet
  };
  struct Replica {
    Origin origin = Origin::kListed;
    bool leaving = false;  // moved away
    bool corrupt = false;
    bool for_reply = false;  // kDeleted: the next reply names it
    bool listed = false;     // in the last list
  };
  struct Server {
    SteadyTime listed_at;
    absl::flat_hash_map<ChunkHandle, Replica> replicas;
    std::set<ChunkHandle> copies_for_reply;
  };
  struct Chunk {
    std::string name;
    uint32_t wanted = 1;
    absl::InlinedVector<ServerIndex, 3> listed_by;  // without those that it leaves
  };

  Replica* FindReplica(ServerIndex server, ChunkHandle handle);
  void AddLister(ChunkHandle handle, ServerIndex server);
  void RemoveLister(ChunkHandle handle, ServerIndex server);

  const absl::Duration list_age_max_;
  absl::flat_hash_map<std::string, ChunkHandle> handles_;
  absl::flat_hash_map<ChunkHandle, Chunk> chunks_;
  std::map<ServerIndex, Server> servers_;
};

// How much servers hold and can hold, computed from what messages report: a percentage and a list of
// chunks. Only background rebalancing needs it, since it counts bytes.
//
// A server is as large as makes its list fill the percentage that it reported. One that lists
// nothing or reports 0 % is as large as the others on average. Replicas that it received or deleted
// by command are added or taken off until its reports show them; so rebalancing ends although
// messages repeat old figures for a while.
//
// Pure bookkeeping. Not thread-safe.
class ReportedUsage {
 public:
  // `chunk_bytes`: the length of every chunk. `default_capacity_bytes`: the size of servers as long
  // as none can be computed.
  ReportedUsage(uint64_t chunk_bytes, uint64_t default_capacity_bytes)
      : chunk_bytes_(chunk_bytes), default_capacity_bytes_(default_capacity_bytes) {}

  struct Usage {
    uint64_t capacity_bytes = 0;
    double utilization_pct = 0;  // 0..100
  };
  // The server reported `pct`, which is cut to 0..100.
  Usage OnReport(ServerIndex server, double pct, const AdoptedChunks::Tally& tally);

 private:
  uint64_t MeanCapacity() const;

  const uint64_t chunk_bytes_;
  const uint64_t default_capacity_bytes_;
  std::map<ServerIndex, uint64_t> capacities_;  // of servers for which it can be computed
};

}  // namespace ballast::gateway
