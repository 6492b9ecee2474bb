// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "common/types/ids.h"
#include "protos/master_service.pb.h"
#include "services/master/fleet/cluster_view.h"
#include "services/master/fleet/replica_status.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {

// Finds out what taking some servers out for good would cost: walks over all objects, a bounded number
// of chunks a step, and looks which of their chunks no other server has. Objects that come or go
// meanwhile are seen or not. Concurrency: none.
//
// The parts of open uploads, and deleted objects that can be restored, count as short but never as lost: a
// drain saves them, and they are no reason to keep a dead server.
class RemovalCheck {
 public:
  static constexpr int kKeysMax = 10;

  explicit RemovalCheck(std::set<ServerIndex> servers) : servers_(std::move(servers)) {}

  // Looks at up to `visits_max` chunks and objects more. `reports`: null for shards that are not
  // settled. False: it is done, and the result is there.
  bool Step(const MasterMachine& machine, const ClusterView& view,
            absl::FunctionRef<const ShardReports*(ShardId)> reports, size_t visits_max);

  const v1::CheckRemovalResponse& result() const { return result_; }

 private:
  // In the order in which chunks change their owners, so that none escapes.
  enum class Phase { kParts, kObjects, kVersions, kDeleted, kDone };
  enum class Outcome { kFinished, kPaused, kDamaged };
  // What a step sees of one shard.
  struct Scene {
    const Shard& shard;
    const ClusterView& view;
    const ShardReports& reports;
    int staying = 0;  // servers
  };
  // Where it continues in a shard.
  struct Position {
    Phase phase = Phase::kParts;
    DraftId after_draft;
    // Behind the last object that was looked at whole, and of the next one so far.
    std::string after;
    Generation generation;
    uint64_t chunk = 0;
    bool lost = false;  // that object has a lost chunk
    DoomedList::Position next_deleted;
  };

  // These three continue the phase.
  Outcome Continue(const Scene& scene, size_t& visits_left);
  Outcome LookAtParts(const Scene& scene, size_t& visits_left);
  Outcome LookAtObjects(const Scene& scene, const ObjectTable& table, size_t& visits_left);
  void Look(const ChunkStatus& chunk, const ObjectRecord& object);
  // Returns the number of chunks.
  size_t LookAtKept(const Scene& scene, const Runs& chunks);

  const std::set<ServerIndex> servers_;
  v1::CheckRemovalResponse result_;
  ShardId shard_;
  Position at_;
};

}  // namespace ballast::master
