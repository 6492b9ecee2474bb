// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "common/base/steady_time.h"
#include "common/env/later.h"
#include "common/types/ids.h"
#include "services/master/maintenance/fresh_checks.h"
#include "services/master/metadata/bundle_table.h"

namespace ballast::master {

class Leader;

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

}  // namespace ballast::master
