// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "client/admin/redundancy.h"
#include "protos/membership_service.pb.h"

// Whether a machine may stop now (docs/operations/maintenance.md). Pure.

namespace ballast::client {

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

}  // namespace ballast::client
