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
// For how long a group of masters may lack a leader before that affects readiness.
inline constexpr absl::Duration kGateElectionTimeout = absl::Seconds(15);
// For how long a machine that is down is assumed to have an unready pod, which blocks evictions.
inline constexpr absl::Duration kGateAbsenceTimeout = absl::Minutes(10);

// Keeps a node from reporting ready until it has completed its start, and whenever it is one of the two
// guards that block evictions during a rebuild (docs/internals/decisions/0056-may-stop.md). Pure; not
// thread-safe.
class ReadinessGate {
 public:
  explicit ReadinessGate(uint32_t node_id) : node_id_(node_id) {}

  // Takes evidence without counts. If the gate needs them, returns the node to count them for, which
  // may be kAnyMachine.
  std::optional<uint32_t> OnStatus(const StopEvidence& evidence, SteadyTime now);
  // Takes the evidence with those counts.
  void OnEvidence(const StopEvidence& evidence, SteadyTime now);

  // None: it is open.
  std::optional<StopObstacle::Kind> obstacle() const {
    return guarding_ ? StopObstacle::Kind::kRebuilding : start_obstacle_;
  }
  // True if every status has lacked a leader for kGateElectionTimeout.
  bool LacksLeader(SteadyTime now) const {
    return leaderless_since_.has_value() && now - *leaderless_since_ >= kGateElectionTimeout;
  }

 private:
  const uint32_t node_id_;
  // Once none, it stays none.
  std::optional<StopObstacle::Kind> start_obstacle_ = StopObstacle::Kind::kUnknown;
  std::optional<SteadyTime>
      deadline_;  // set while all waits of the start are subject to kGateTimeout
  bool guarding_ = false;
  std::optional<SteadyTime> leaderless_since_;
  std::optional<SteadyTime> absence_since_;   // some machine has been down
  std::optional<SteadyTime> unlisted_since_;  // the controllers have not listed the nodes
};

}  // namespace ballast::client
