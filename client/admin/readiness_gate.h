// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

#include "absl/time/time.h"
#include "client/admin/may_stop.h"
#include "common/base/steady_time.h"

namespace ballast::client {

// For how long an obstacle that may be permanent keeps the gate closed.
inline constexpr absl::Duration kGateTimeout = absl::Minutes(1);

// Keeps a node that has started from reporting ready while it is the reason that no other machine may
// stop (docs/internals/decisions/0056-may-stop.md). Once open, it stays open. Pure; not thread-safe.
class ReadinessGate {
 public:
  explicit ReadinessGate(uint32_t node_id) : node_id_(node_id) {}

  void OnEvidence(const StopEvidence& evidence, SteadyTime now);
  // None: it is open.
  std::optional<StopObstacle::Kind> obstacle() const { return obstacle_; }

 private:
  const uint32_t node_id_;
  std::optional<StopObstacle::Kind> obstacle_ = StopObstacle::Kind::kUnknown;
  std::optional<SteadyTime> deadline_;  // set while all obstacles are subject to kGateTimeout
};

}  // namespace ballast::client
