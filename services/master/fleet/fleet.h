// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "common/base/steady_time.h"
#include "common/types/ids.h"
#include "protos/chunkserver_control_service.pb.h"
#include "protos/shardctl_service.pb.h"
#include "services/master/fleet/cluster_view.h"
#include "services/master/fleet/liveness.h"
#include "services/master/fleet/placement.h"
#include "services/master/fleet/replica_map.h"
#include "services/master/fleet/replica_status.h"
#include "services/master/metadata/chunks/chunk_table.h"
#include "services/master/metadata/objects/object_record.h"
#include "services/master/metadata/requests.h"

namespace ballast::master {

// The shard controller's registry as this master last heard it: who the chunk servers are, and the
// cluster's settings. Outlives terms; says nothing of who lives.
//
// Concurrency: none. Pointers are valid until the next Set.
class ServerDirectory {
 public:
  // Takes a registry over if it is newer than the present one; false otherwise.
  bool Set(const v1::Registry& registry);
  // The same with one that this master kept on its disk: it holds until shardctl is heard, whose
  // registry then counts whatever its version. Requires: !known().
  void Recall(const v1::Registry& registry);

  // False until the first registry came: then nobody can be told apart from a stranger.
  bool known() const { return registry_.version() > 0; }
  const v1::Registry& registry() const { return registry_; }
  // True while the registry is the one from this master's disk, which may be outdated.
  bool recalled() const { return recalled_; }

  // Null if there is no such server. Removed ones are found, too.
  const v1::RegisteredServer* Find(ServerIndex index) const;
  const v1::RegisteredServer* FindById(absl::string_view server_id) const;

  // Settings in force: the registry's, and until it is known the documented defaults.
  const v1::Settings& settings() const { return settings_; }
  const ClassMap& classes() const { return classes_; }
  Tier TierOf(const v1::RegisteredServer& server) const {
    return classes_.TierOfLabel(DiskLabel(server));
  }

 private:
  void Take(const v1::Registry& registry);

  bool recalled_ = false;
  v1::Registry registry_;
  v1::Settings settings_ = DefaultSettings();
  ClassMap classes_;
  std::map<ServerIndex, int> by_index_;            // position in registry_.servers()
  std::map<std::string, int, std::less<>> by_id_;  // likewise
};

// False for servers that get no new replicas, whatever their state.
bool MayTakeReplicas(const v1::RegisteredServer& server);
// ServerView::domain.
std::string DomainOf(const v1::RegisteredServer& server);

// What a server's latest heartbeat said of the server itself.
struct ServerReport {
  uint64_t capacity_bytes = 0;
  uint64_t used_bytes = 0;
  uint64_t incoming_bytes = 0;
  double utilization_pct = 0;
  v1::ServerHealth health = v1::SERVER_HEALTH_UNSPECIFIED;
  std::string health_text;
  std::string address;
  uint64_t device_id = 0;
  std::optional<uint64_t> available_bytes = std::nullopt;
  uint64_t compacting_bytes = 0;
  std::optional<uint64_t> chunk_bytes = std::nullopt;
  uint64_t garbage_bytes = 0;
  friend bool operator==(const ServerReport&, const ServerReport&) = default;
};

// The chunk servers as a leader knows them from heartbeats, and only for its term: made when the
// term begins, dropped with it, so that nothing an earlier term believed can be acted on.
//
// Concurrency: none. Ownership: catalog and directory outlive it.
class Fleet {
 public:
  Fleet(ChunkCatalog& catalog, const ServerDirectory& directory, SteadyTime now);

  const ChunkCatalog& catalog() const { return catalog_; }
  const ServerDirectory& directory() const { return directory_; }

  // The directory has changed. Removed servers are forgotten; returns them.
  std::vector<ServerIndex> OnRegistryChanged(SteadyTime now);
  // The shard's records were replaced or are no longer ours.
  void OnShardReplaced(ShardId shard);

  // A shard is *settled* once every registered server has reported it completely in this term or is
  // dead (was silent for a full window), and stays so: before, unknown is not lost. None is before
  // the registry is known. Servers that nothing is placed on have nothing to say in it.
  bool IsSettled(ShardId shard);
  // Of the shards served here.
  uint32_t CountUnsettled();

  // --- for planners ------------------------------------------------------------------------------
  // All registered servers now. O(servers) if something has changed, else O(1).
  const ClusterView& Servers();
  // Null if the shard is not served here or not settled. Valid until the next call or report.
  const ShardReports* ReportsOf(ShardId shard);
  // None if there is no such chunk in a shard served here. Asks about its servers alone, however
  // many there are.
  std::optional<ChunkStatus> FindChunk(ChunkHandle handle) const;
  // The same with positions in Servers(); none while its shard is not settled.
  std::optional<ChunkStatus> FindSettledChunk(ChunkHandle handle);

  // --- placement ---------------------------------------------------------------------------------
  // Null in a small cluster. Valid until the registry changes.
  const Copysets* copysets() const { return copysets_.get(); }
  // Servers that may take new replicas; `avoid_ids` are marked.
  std::vector<PlacementCandidate> Candidates(const std::vector<std::string>& avoid_ids) const;
  // Those of them in the class's home, without the ones that have no room for `bytes` beside their headroom.
  std::vector<PlacementCandidate> HomeCandidates(StorageClass of, uint64_t bytes,
                                                 const std::vector<std::string>& avoid_ids) const;
  // For a stripe or bundle of an object with this rule: the home's candidates. It is all of them instead if the home
  // is too full, or cannot even hold the replicas that would wait there for a failed disk.
  std::vector<PlacementCandidate> StripeCandidates(const ReplicaRule& rule, uint32_t fragments,
                                                   uint64_t bytes,
                                                   const std::vector<std::string>& avoid_ids) const;
  // True while a chunk would get all its replicas in the zone of `chain` only because the servers
  // of other zones have not reported to this leader yet, or are reconnecting. At most for a second,
  // since they may be down.
  bool AwaitsAnotherZone(const std::vector<ServerIndex>& chain,
                         const std::vector<std::string>& avoid_ids, SteadyTime now);
  ServerCensus Census() const;
  // Room on a server after what is being written to it and was promised to others. 0 if it has not
  // reported.
  uint64_t FreeBytes(ServerIndex server) const;
  // What the server would accept by its own account, which leaves out the space that it keeps free on
  // its file system and knows of no promises. FreeBytes if it does not report that.
  uint64_t AvailableBytes(ServerIndex server) const;
  // `bytes` will probably be written to `server`: counted as used until that shows in its reports,
  // or for three heartbeat intervals.
  void Promise(ServerIndex server, uint64_t bytes, SteadyTime now);
  // `count` new replicas showed on the server: as many promises, oldest first, are kept.
  void KeepPromises(ServerIndex server, uint64_t count);
  void ExpirePromises(SteadyTime now);

  // Null if it has not reported in this term.
  const ServerReport* FindReport(ServerIndex server) const;
  void SetReport(ServerIndex server, ServerReport report);
  // Where the server can be reached: as it said itself, else as registered.
  v1::ReplicaLocation LocationOf(const v1::RegisteredServer& server) const;

  // Parts with contracts of their own.
  Liveness liveness;
  ReplicaMap replicas;
  WrongParity wrong_parity;

 private:
  struct Promised {
    void DropFirst();
    std::deque<std::pair<SteadyTime, uint64_t>> chunks;  // until when, bytes
    uint64_t bytes = 0;
  };

  // What is used, being written and promised there; above the capacity if that was lowered.
  uint64_t TakenBytes(ServerIndex server) const;
  ClusterView MakeView() const;
  ChunkStatus JudgeRecord(ChunkHandle handle, const ChunkRecord& record) const;
  // One server of each machine that `avoid_ids` names as a whole.
  std::vector<const v1::RegisteredServer*> AvoidedMachines(
      const std::vector<std::string>& avoid_ids) const;

  ChunkCatalog& catalog_;
  const ServerDirectory& directory_;
  std::shared_ptr<const Copysets> copysets_;
  std::map<ServerIndex, ServerReport> reports_;
  std::map<ServerIndex, Promised> promised_;  // with at least one promise
  std::set<ShardId> settled_;
  std::map<ShardId, ServerIndex> waits_for_;  // a server that was found to keep it unsettled

  // When a write first waited for a server, and how many heartbeats the server had sent by then.
  std::map<ServerIndex, std::pair<SteadyTime, uint64_t>> awaited_;

  uint64_t changes_ = 0;             // of reports, promises and the registry
  std::optional<ClusterView> view_;  // as of view_changes_
  uint64_t view_changes_ = 0;
  ShardReports asked_;  // what ReportsOf returned last
};

}  // namespace ballast::master
