// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "common/rpc/channel_pool.h"
#include "common/types/ids.h"
#include "protos/common.pb.h"
#include "services/chunkserver/control/post_gate.h"

namespace ballast::chunkserver {

// Asks the masters for the fragments of a chunk, on behalf of a reader that has no codec.
// Thread-safe. Every `done` must have run before the gate is closed or this is destroyed.
class StripeFinder {
 public:
  using Done = absl::AnyInvocable<void(std::optional<v1::Stripe>)>;

  // `leader_of` runs behind `gate`, and returns an address or nothing.
  StripeFinder(std::string cluster_id, std::shared_ptr<PostGate> gate,
               std::function<std::string(ShardId)> leader_of);
  // The leaders are asked in turn until one knows the chunk's shard.
  using LeadersFor = std::function<std::vector<std::string>(ShardId)>;
  StripeFinder(std::string cluster_id, std::shared_ptr<PostGate> gate, LeadersFor leaders_for);

  // Until this is called the cluster has no stripes, and a missing chunk costs no call to a master.
  void Enable() { enabled_ = true; }
  bool enabled() const { return enabled_; }

  // `done` runs once, on another thread, with a valid stripe or nothing. `chunk` may be a view.
  void Find(ChunkHandle chunk, Done done);

 private:
  void Ask(ChunkHandle chunk, std::vector<std::string> leaders, Done done);

  const std::string cluster_id_;
  const std::shared_ptr<PostGate> gate_;
  const LeadersFor leaders_for_;
  ChannelPool channels_;
  std::atomic<bool> enabled_{false};
};

}  // namespace ballast::chunkserver
