// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "common/base/steady_time.h"
#include "common/env/executor.h"
#include "common/types/ids.h"
#include "protos/chunkserver_control_service.pb.h"
#include "protos/protection.pb.h"
#include "services/master/fleet/placement.h"
#include "services/master/fleet/replica_status.h"
#include "services/master/maintenance/erasure/bundle_planner.h"
#include "services/master/maintenance/repair/repair_queue.h"
#include "services/master/metadata/chunks/bundle_table.h"

namespace ballast::master {

class Leader;

// Turns groups of chunks into bundles (docs/design/erasure.md#bundles):
//
//   reserve handles, and move members to their keepers -> derive the parity -> decode with it -> log
//
// No member loses a replica before the log entry. Any failure ends the attempt, and ConversionLoop releases its
// handles. Concurrency: everything on the executor.
class BundleFormer {
 public:
  struct Outcome {
    BundleGroup group;
    absl::Status status;  // CANCELLED: the group has become obsolete
    uint64_t member_bytes = 0;
  };

  // `wake` asks for a Step.
  BundleFormer(Leader& leader, std::function<void()> wake)
      : leader_(leader), wake_(std::move(wake)) {}

  static ServerList PossibleKeepers(const ChunkStatus& chunk);

  // The outcome comes from a later Step. Requires: each member has a possible keeper.
  void Begin(BundleGroup group, v1::TrafficClass traffic);
  // Sends what is due, and returns the attempts that have ended.
  std::vector<Outcome> Step();

  void OnCommandResult(ServerIndex server, uint64_t command_id, const absl::Status& status);
  void OnSessionEnded(ServerIndex server);
  void Cancel(ShardId shard);

  size_t size() const { return attempts_.size(); }
  uint64_t parity_bytes() const;
  bool UsesReservation(ChunkHandle first) const;
  bool IsForming(ChunkHandle chunk) const;

 private:
  // A command that must succeed once.
  struct Order {
    ServerIndex server;
    uint64_t command_id = 0;
    bool done = false;
  };
  struct Attempt {
    Outcome outcome;
    v1::TrafficClass traffic = {};
    SteadyTime deadline;
    v1::Bundle bundle;                 // its parity is added once the handles are reserved
    uint32_t parity_bytes = 0;         // of each
    std::vector<ServerIndex> servers;  // by piece
    std::vector<Order> orders;         // for each parity chunk, then for the trial decode
    uint64_t first_parity = 0;
    size_t callbacks = 0;  // of proposals and moves; the attempt stays until all have come
    bool proposed = false;

    ShardId shard() const { return outcome.group.members.front().shard(); }
  };

  absl::Status Place(Attempt& attempt);
  void MoveToKeeper(Attempt& attempt, size_t member, const ServerList& holders);
  void Propose(Attempt& attempt, mlog::Command command);
  absl::Status Advance(Attempt& attempt);
  absl::StatusOr<bool> StoreParity(Attempt& attempt);
  absl::StatusOr<bool> AreKeepersReady(const Attempt& attempt) const;
  void Send(const Attempt& attempt, Order& order, uint32_t offset,
            v1::Command::Replicate replicate);
  static mlog::Command FormCommand(const Attempt& attempt);

  Leader& leader_;
  const std::function<void()> wake_;
  std::list<Attempt> attempts_;
  Lifetime life_;
};

// Ends bundles, each named by its first parity chunk: logs DrainBundle, waits until RepairLoop has given the live
// members their replicas, has those verified and logs DissolveBundle. Concurrency: everything on the executor.
class BundleDrainer {
 public:
  // `wake` asks for a Step.
  BundleDrainer(Leader& leader, std::function<void()> wake)
      : leader_(leader), wake_(std::move(wake)) {}

  void Begin(ChunkHandle bundle);
  // The server has read or written its whole replica for this command.
  void OnIntact(ServerIndex server, ChunkHandle member, uint64_t command_id);
  void OnUnsound(ServerIndex server, ChunkHandle member);
  void OnSessionEnded(ServerIndex server);
  // Drains that it has given up. Their bundles may still be draining.
  struct GivenUp {
    std::vector<ChunkHandle> stalled;  // they failed or took too long
    std::vector<ChunkHandle> lost;     // a member cannot be read
  };
  GivenUp Step();
  // Examines a few of the lost ones, and returns those that are no longer so.
  std::vector<ChunkHandle> TakeRecovered();

  size_t size() const { return drains_.size(); }
  // Of the replicas that the drains add.
  uint64_t copy_bytes() const;

 private:
  struct Drain {
    SteadyTime deadline;
    FreshChecks checks;
    uint64_t copy_bytes = 0;
    bool logging = false;
  };

  // Null if the member's bundle is not being drained.
  FreshChecks* FindChecks(ChunkHandle member);
  void Advance(ChunkHandle handle, const Bundle& bundle, Drain& drain);
  bool HasLostMember(ChunkHandle handle) const;
  // True once the member no longer needs the parity.
  bool VerifyReplicas(ChunkHandle member, uint32_t replicas_max, Drain& drain);

  Leader& leader_;
  const std::function<void()> wake_;
  std::map<ChunkHandle, Drain> drains_;
  std::set<ChunkHandle> lost_;
  ChunkHandle next_lost_;
  Lifetime life_;
};

// Erasure-codes small chunks in the background, and frees the space of deleted members
// (docs/design/erasure.md#bundles). It yields to clients and to repair, unless space is short. Everything that
// it knows is found again by the next leader's scan.
//
// Concurrency: everything on the executor. Events only take notes, so they may come from inside Apply.
class BundleLoop {
 public:
  explicit BundleLoop(Leader& leader);

  void Tick();
  // The shard has come, left or been replaced, or the protection policy has changed.
  void Rescan(ShardId shard);
  void OnObjectChanged(ShardId shard, absl::string_view key, Generation generation);
  void OnBundleChanged(ShardId shard, const Bundle& bundle);
  void OnClientRequest(uint64_t weight);  // RequestWeight
  void OnClientReads(uint64_t count);
  void OnCommandResult(ServerIndex server, uint64_t command_id, const absl::Status& status);
  void OnIntact(ServerIndex server, ChunkHandle handle, uint64_t command_id) {
    drainer_.OnIntact(server, handle, command_id);
  }
  void OnUnsound(ServerIndex server, ChunkHandle handle) { drainer_.OnUnsound(server, handle); }
  void OnSessionEnded(ServerIndex server) {
    former_.OnSessionEnded(server);
    drainer_.OnSessionEnded(server);
  }
  void OnReport();
  // The parity of this piece's bundle cannot be relied on, so its members get their replicas back.
  void Recode(ChunkHandle piece);

  // A writer waits for space. True if some will be freed.
  bool Hurry();
  // For the copies of this work. The rate of rebalancing would limit writers that need its space.
  v1::TrafficClass traffic() const { return traffic_; }
  // Roughly what dead members and replicas of new chunks will give back on all disks; 0 while that is held up.
  uint64_t ComingBytes() const { return coming_bytes_; }
  // Of dead members, their share of parity and the copies of drains, on all disks.
  uint64_t ReclaimableBytes() const { return reclaimable_bytes_; }
  // Also work that is held up.
  bool HasWork() const { return !finder_.idle() || !planner_.idle(); }
  // None if the chunk is in no bundle, or its shard is not maintained here.
  std::optional<Bundle> Find(ChunkHandle piece) const;
  bool has_bundles() const { return has_bundles_; }
  // Hides from writers the space that draining needs on disks with a configured capacity.
  void KeepWorkingSpace(std::vector<PlacementCandidate>& candidates) const;

  // False while the shard's metadata may not match the disks.
  bool MayChange(ShardId shard) const;
  bool IsForming(ChunkHandle chunk) const { return former_.IsForming(chunk); }
  bool UsesReservation(ChunkHandle first) const { return former_.UsesReservation(first); }
  const FailingChunks& failing() const { return failing_; }
  // Adds this loop's totals and obstacle to `state`, and the shards with a backlog to `unfinished`. Keeping up with
  // steady writes or deletes does not count as converting.
  void Describe(v1::ProtectionState& state, std::set<ShardId>& unfinished) const;

 private:
  struct Conditions;
  // Events that follow each other within some gap.
  struct Streak {
    SteadyTime began;
    SteadyTime ends;

    void Extend(absl::Duration gap, SteadyTime now) {
      if (now > ends) began = now;
      ends = now + gap;
    }
    bool HasLasted(absl::Duration time, SteadyTime now) const {
      return now <= ends && now - began >= time;
    }
  };

  bool enabled() const;
  size_t in_flight() const { return former_.size() + drainer_.size(); }
  absl::Duration interval() const;
  void Step();
  void StepDrains();
  Conditions Survey() const;
  void BeginSome(const Conditions& conditions);
  bool IsDue(const BundleDrainQueue::Drain& drain, const Conditions& conditions);
  void BeginForming(BundleGroup group);
  bool IsCurrent(const BundleGroup& group) const;
  void OnEnded(const BundleFormer::Outcome& outcome);
  // The member's age counts from `since`.
  void Release(ChunkHandle member, SteadyTime since);
  void CountComingBytes();

  Leader& leader_;
  BundleFinder finder_;
  BundlePlanner planner_;
  BundlePace pace_;
  BundleFormer former_;
  BundleDrainer drainer_;
  FailingChunks failing_;
  v1::TrafficClass traffic_ = v1::TRAFFIC_CLASS_REBALANCE;
  Streak commits_;
  Streak deaths_;
  bool drains_stall_ = false;  // since the last success
  SteadyTime hurry_until_;
  SteadyTime paused_until_;  // after a failure
  absl::Duration failure_pause_;
  std::string obstacle_;    // as of the last step
  std::string last_error_;  // since the last success
  uint64_t coming_bytes_ = 0;
  uint64_t reclaimable_bytes_ = 0;
  bool has_bundles_ = false;  // at some time in this term
  v1::ProtectionState totals_;
  LaterRun step_;
};

}  // namespace ballast::master
