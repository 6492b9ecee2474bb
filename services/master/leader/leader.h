// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/byte_units.h"
#include "common/base/rng.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "common/raft/read_pool.h"
#include "services/master/fleet/fleet.h"
#include "services/master/fleet/write_safety.h"
#include "services/master/leader/erasure/adoption.h"
#include "services/master/leader/erasure/bundle_loop.h"
#include "services/master/leader/erasure/conversion_loop.h"
#include "services/master/leader/erasure/stripe_scrub.h"
#include "services/master/leader/history/expiry_loop.h"
#include "services/master/leader/history/history_loop.h"
#include "services/master/leader/history/space_reclaimer.h"
#include "services/master/leader/migration_loop.h"
#include "services/master/leader/objects/event_delivery.h"
#include "services/master/leader/objects/placement_view.h"
#include "services/master/leader/objects/spare_drafts.h"
#include "services/master/leader/proposer.h"
#include "services/master/leader/repair/copy_driver.h"
#include "services/master/leader/repair/fsck.h"
#include "services/master/leader/repair/heartbeat_handler.h"
#include "services/master/leader/repair/maintenance_report.h"
#include "services/master/leader/repair/object_sweeps.h"
#include "services/master/leader/repair/rebalance_loop.h"
#include "services/master/leader/repair/repair_loop.h"
#include "services/master/leader/shard_migration.h"
#include "services/master/maintenance/location_planner.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {

struct MemberOptions {
  std::string cluster_id;
  uint64_t seed = 0;  // for the chance in placement; differs per start
  RepairLimits repair = {};
  ShardPeers* peers = nullptr;          // null: shards that come from other groups stay there
  size_t image_piece_bytes = KiB(512);  // of a shard that another group fetches
  ReadPool read_pool = nullptr;
  WallReader read_wall = nullptr;  // null: downtime is not counted
};

// What lasts longer than a term. All of it outlives the leader.
struct LeaderContext {
  Executor& executor;
  Clock& clock;
  MasterMachine& machine;
  Proposer& proposer;
  const ServerDirectory& directory;
  const MemberOptions& options;
};

// Everything that a master does and knows only because it leads: made when its term begins,
// destroyed when it ends, so that no part ever asks whether it still leads. The parts reach each
// other through it. Callbacks that come after its end do nothing (Lifetime).
//
// It keeps the replica map in step with the log as the machine's observer, and looks at everything
// that only time tells in ticks.
//
// Concurrency: everything on the executor.
class Leader final : public ChunkObserver {
 public:
  // This node leads in `term` and has applied everything committed before it.
  Leader(const LeaderContext& context, RaftTerm term);
  ~Leader() override;
  Leader(const Leader&) = delete;
  Leader& operator=(const Leader&) = delete;

  // To be called before it is destroyed: ends streams and calls with `why`.
  void End(const absl::Status& why);
  void OnRegistryChanged();
  // By itself every LivenessLimits::tick().
  void Tick();

  RaftTerm term() const { return term_; }
  SteadyTime Now() const { return context_.clock.SteadyNow(); }
  absl::Time WallNow() const { return context_.clock.WallNow(); }
  Executor& executor() const { return context_.executor; }
  const ReadPool& read_pool() const { return context_.options.read_pool; }
  MasterMachine& machine() const { return context_.machine; }
  Proposer& proposer() const { return context_.proposer; }
  MachineCatalog& catalog() { return catalog_; }
  Rng& rng() { return rng_; }
  // Whole half-lives of heat since this process began (chunk_table.h).
  uint32_t HeatEpoch() const;
  // What commands about a chunk of this shard carry.
  v1::Fence FenceOf(ShardId shard) const;

  // --- events of heartbeats ---
  // The server's session ended, however: commands may be lost, and what it was found to hold may
  // have changed.
  void OnSessionEnded(ServerIndex server);
  // The server's replica is gone or damaged, or could not be read: earlier checks of it are void.
  void OnUnsound(ServerIndex server, ChunkHandle handle);
  // What came of a list: replicas that are new there, and chunks whose replica vanished or is bad.
  void OnListed(ServerIndex server, const ReplicaMap::Ingested& ingested);
  // The server has read the chunk so many times for clients. Unknown chunks are ignored.
  void CountReads(ChunkHandle handle, uint64_t reads);

  // --- PlacementView's questions ---
  absl::StatusOr<std::vector<Placement>> PlaceChunks(const PlacementRequest& request);
  std::vector<v1::ReplicaLocation> ReadableReplicas(ChunkHandle handle, const ChunkRecord& record);
  std::vector<Placement> PlaceStripes(const PlacementRequest& request, ErasureProfile profile);
  // Requires: the machine has this chunk.
  v1::Stripe DescribeStripe(ChunkHandle chunk);
  v1::Bundle DescribeBundle(ShardId shard, const Bundle& bundle);
  bool AwaitsFirstHeartbeats() const;
  void ReportBadReplica(ChunkHandle handle, absl::string_view server_id);

  // --- ChunkObserver ---
  void OnChunkAdded(ChunkHandle handle, ChunkRecord& record) override;
  void OnLocationsChanged(ChunkHandle handle, ChunkRecord& record) override;
  void OnTrimsChanged(ChunkHandle handle) override;
  void OnChunkRemoved(ChunkHandle handle, const ChunkRecord& record) override;
  void OnBundleChanged(ShardId shard, const Bundle& bundle) override;
  void OnShardReplaced(ShardId shard) override;
  void OnObjectChanged(ShardId shard, absl::string_view key, Generation generation) override;
  bool WatchesKey(absl::string_view key) const override { return change_feed.Wants(key); }
  void OnKeyChanged(ShardId shard, const mlog::QueuedEvent& change) override;

 private:
  const LeaderContext context_;
  const RaftTerm term_;
  const SteadyTime elected_ = Now();
  MachineCatalog catalog_{context_.machine};
  Rng rng_{context_.options.seed + term_.value()};

 public:
  // The parts, each with a contract of its own.
  ClockLoop wall_clock{context_.executor, context_.clock, context_.machine, context_.proposer,
                       context_.options.read_wall};
  Fleet fleet{catalog_, context_.directory, Now()};
  WriteSafety safety{fleet};
  GarbagePlanner garbage;
  LocationPlanner locations;
  CommandSender commands{*this};
  HeartbeatHandler heartbeats{*this, context_.options.cluster_id};
  CopyDriver copies{*this};
  RepairLoop repair{*this, context_.options.repair};
  RebalanceLoop rebalance{*this};
  ConversionLoop conversions{*this};
  BundleLoop bundles{*this};
  StripeScrub scrub{*this};
  StripeAdoption adoption{*this};
  ParityAdoption parity_adoption{*this};
  DeepCheck checks{*this};
  MaintenanceReport report{*this};
  Fsck fsck{*this};
  CensusQueue census{*this};
  DefaultReplicasLoop default_replicas{*this};
  ExpendableLoop expendable{*this};
  SpaceReclaimer space{*this};
  HeadroomKeeper headroom{*this};
  ExpiryLoop expiry{context_.executor, context_.machine, context_.proposer, ExpiryLoop::Options()};
  HistoryLoop history{context_.executor, context_.clock, context_.machine, context_.proposer};
  MigrationLoop migrations{context_.machine, context_.proposer};
  TargetReservations reservations{context_.machine, term_, Now()};
  ShardSender sender{*this, context_.options.image_piece_bytes};
  ShardReceiver receiver{*this, context_.options.peers};
  ChangeFeed change_feed;
  SpareDrafts spares{context_.machine, context_.proposer, fleet};
  InheritedSpares inherited_spares{*this};

 private:
  struct Complaint {
    ChunkHandle handle;
    ServerIndex server;
    friend auto operator<=>(const Complaint&, const Complaint&) = default;
  };

  void SeeLiveness();
  // Shards whose metadata proved to be an old copy give out no handle that a newer chunk may have.
  void SkipHandles();
  void DeleteGarbage();
  void CorrectLocations();
  // The chains of a write, and in `candidates` the servers that they were chosen from. The first gives none unless
  // the class has a home in which every chunk gets all its protection.
  std::optional<Chains> PlaceAtHome(const PlacementRequest& request, ChunksToPlace wish,
                                    std::vector<PlacementCandidate>& candidates);
  absl::StatusOr<Chains> PlaceAnywhere(const PlacementRequest& request, const ChunksToPlace& wish,
                                       std::vector<PlacementCandidate>& candidates);
  // What a refusal for want of room says of deleted objects.
  std::string RoomToCome() const;

  std::set<Complaint> complaints_;  // of readers, since the last tick
  bool skipping_ = false;           // SkipHandles are on their way
  size_t proposed_ = 0;             // corrections of locations that are not answered
  LaterRun tick_{context_.executor, [this] { Tick(); }};
  LaterRun more_garbage_{context_.executor, [this] { DeleteGarbage(); }};
  Lifetime life_;
};

// NOT_READY: shardctl was not heard yet.
absl::Status RegistryUnknown();
// The log's command that a replica is to go once `keep` others are sound.
mlog::Command TrimCommand(ChunkHandle handle, ServerIndex server, uint32_t keep);

}  // namespace ballast::master
