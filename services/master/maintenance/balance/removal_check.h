// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>

#include "absl/functional/function_ref.h"
#include "common/types/ids.h"
#include "services/master/fleet/cluster_view.h"
#include "services/master/fleet/replica_status.h"
#include "services/master/maintenance/shard_cursor.h"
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
  // What a step sees of one shard.
  struct Scene {
    const Shard& shard;
    const ClusterView& view;
    const ShardReports& reports;
    int staying = 0;  // servers
  };
  // Where it continues in a shard. Parts come first, since their chunks pass to objects.
  struct Position {
    bool parts_done = false;
    DraftId after_draft;
    ShardCursor entries;
    // Of the object that was looked at last.
    Generation generation;
    uint64_t chunk = 0;  // the next
    bool lost = false;   // it has a lost chunk
  };

  // These two return false if the visits ran out before the end.
  bool LookAtParts(const Scene& scene, size_t& visits_left);
  bool LookAtEntries(const Scene& scene, size_t& visits_left);
  // Returns its cost for the cursor.
  size_t LookAtObject(const Scene& scene, const ObjectRecord& object, size_t visits_left);
  void Look(const ChunkStatus& chunk, const ObjectRecord& object);
  // Returns the number of chunks.
  size_t LookAtKept(const Scene& scene, const Runs& chunks);

  const std::set<ServerIndex> servers_;
  v1::CheckRemovalResponse result_;
  ShardId shard_;
  Position at_;
};

}  // namespace ballast::master
