// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "client/admin/redundancy.h"
#include "common/base/steady_time.h"
#include "protos/membership_service.pb.h"

namespace ballast::client {

// Whether a machine may stop now (docs/operations/cluster.md#planned-maintenance). Pure.

// What the cluster has reported. A part that could not be read is absent or holds the error.
struct StopEvidence {
  ClusterStatus status;
  // As each leader reports them, by group; 0 stands for the shard controllers.
  std::map<uint32_t, v1::GetMembersResponse> members = {};
  std::vector<MaintenanceClient::OfGroup> maintenance = {};
  GroupCopies copies = {};
  GroupCopies copies_without = {};        // counted without ServersToDiscount, if there are any
  std::vector<MemberStatus> spares = {};  // the masters of the nodes that are in no group
};

struct StopObstacle {
  enum class Kind {
    // These concern the machine that is to stop.
    kOnlyVoter,  // waiting does not help
    kMajority,
    kData,
    kWrites,
    // These keep all machines running, except their `cause`.
    kUnknown,
    kCatchingUp,
    kUnreachable,
    kStopping,
    kTooFewVoters,
    kUnreadable,
    kRebuilding,
  };

  Kind kind = Kind::kUnknown;
  std::string text = {};
  uint32_t cause = 0;  // the node that the others wait for; 0: none
};

// Node ids begin at 1.
inline constexpr uint32_t kAnyMachine = 0;

// Empty if the node may stop: without it, every group has a majority of voters that have caught up,
// every object is readable, and writes succeed. With kAnyMachine, only the obstacles for all machines.
// The result reserves nothing, so callers must stop one machine at a time.
std::vector<StopObstacle> FindStopObstacles(const StopEvidence& evidence, uint32_t node_id);

// What the node's master has reported; null if it has not responded.
const v1::GetGroupStatusResponse* FindNodeStatus(const StopEvidence& evidence, uint32_t node_id);

// True if the node has responded and is not stopping.
bool IsNodeRunning(const StopEvidence& evidence, uint32_t node_id);

// The chunk servers that stop with the node, and those of nodes that do not run but still count in
// `copies`. Empty if `copies` already shows that no object needs them.
std::set<std::string> ServersToDiscount(const StopEvidence& evidence, uint32_t node_id);

// True for a ballastd that has never been part of a cluster.
bool IsLoneStore(const ClusterStatus& status);

// A description without names and numbers, for callers without a key.
const char* PublicText(StopObstacle::Kind kind);

// For how long an obstacle that may be permanent keeps the gate closed.
inline constexpr absl::Duration kGateTimeout = absl::Minutes(1);
// For how long a group of masters may lack a leader before that affects readiness.
inline constexpr absl::Duration kGateElectionTimeout = absl::Seconds(15);
// For how long a machine that is down is assumed to have an unready pod, which blocks evictions.
inline constexpr absl::Duration kGateAbsenceTimeout = absl::Minutes(10);

// Keeps a node from reporting ready until it has completed its start, and whenever it is one of the two
// guards that block evictions during a rebuild. One unready pod blocks the eviction of the others,
// and two block all. More would only remove endpoints from the Service. Pure; not thread-safe.
//
// Readiness cannot simply mean that the store is not degraded: one failure would then remove every
// pod. All nodes derive the same guards from the status, so no state is stored.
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
