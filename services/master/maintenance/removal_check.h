// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "common/types/ids.h"
#include "protos/master_service.pb.h"
#include "services/master/fleet/cluster_view.h"
#include "services/master/fleet/replica_status.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {

// Finds out what taking a server out for good would cost: walks over all objects, a bounded number
// of chunks a step, and looks which of their chunks no other server has. Objects that come or go
// meanwhile are seen or not. Concurrency: none.
//
// The parts of open uploads, and deleted objects that can be restored, count as short but never as lost: a
// drain saves them, and they are no reason to keep a dead server.
class RemovalCheck {
 public:
  static constexpr int kKeysMax = 10;

  explicit RemovalCheck(ServerIndex server) : server_(server) {}

  // Looks at up to `visits_max` chunks and objects more. `reports`: null for shards that are not
  // settled. False: it is done, and the result is there.
  bool Step(const MasterMachine& machine, const ClusterView& view,
            absl::FunctionRef<const ShardReports*(ShardId)> reports, size_t visits_max);

  const v1::CheckRemovalResponse& result() const { return result_; }

 private:
  void BeginShard(ShardId shard);
  void Look(const ChunkStatus& chunk, const ObjectRecord& object);
  // Returns the number of chunks.
  size_t LookAtKept(const Shard& shard, const ClusterView& view, const ShardReports& reports,
                    const Runs& chunks);
  // False if it paused before the end.
  bool LookAtDeleted(const Shard& shard, const ClusterView& view, const ShardReports& reports,
                     size_t& visits_max);

  const ServerIndex server_;
  v1::CheckRemovalResponse result_;
  // Where it goes on: behind the last object that was looked at whole, and of the next one so far.
  ShardId shard_;
  bool parts_seen_ = false;
  bool in_versions_ = false;  // noncurrent versions count as objects
  std::string after_;
  Generation generation_;
  uint64_t position_ = 0;
  bool lost_ = false;  // it has a lost chunk
  // Present once all objects were seen.
  std::optional<DoomedList::Entries::key_type> next_doomed_;
};

}  // namespace ballast::master
