// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "common/env/executor.h"
#include "protos/chunkserver_control_service.pb.h"
#include "services/master/fleet/replica_status.h"
#include "services/master/maintenance/erasure/bundle_planner.h"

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

}  // namespace ballast::master
