// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "common/base/steady_time.h"
#include "common/env/later.h"
#include "common/types/ids.h"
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
  // Returns the bundles that it has given up, because they failed or took too long. They may still be draining.
  std::vector<ChunkHandle> Step();

  size_t size() const { return drains_.size(); }
  // Of the replicas that the drains add.
  uint64_t copy_bytes() const;

 private:
  struct Drain {
    SteadyTime deadline;
    uint64_t copy_bytes = 0;
    bool logging = false;
  };

  void Advance(ChunkHandle handle, const Bundle& bundle, Drain& drain);
  // True once the member has enough verified replicas. Gives the drain up if the member is lost.
  bool VerifyReplicas(ChunkHandle member, uint32_t replicas_max, Drain& drain);

  Leader& leader_;
  const std::function<void()> wake_;
  std::map<ChunkHandle, Drain> drains_;
  Lifetime life_;
};

}  // namespace ballast::master
