// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "common/base/rng.h"
#include "common/types/ids.h"
#include "services/master/fleet/cluster_view.h"
#include "services/master/fleet/replica_status.h"
#include "services/master/maintenance/repair/copy_task.h"

namespace ballast::master {

// What a chunk lacks.
enum class ChunkNeed : uint8_t {
  kNone,
  kLost,      // no replica counts or is expected: nothing can be done but wait for a server;
              // of a fragment: and too few siblings are left to rebuild it
  kCopy,      // fewer replicas are present than are wanted, or only one is at hand
  kDrain,     // enough count, but too few on servers that are to stay
  kLeave,     // enough on servers that are to stay, and one more on a server that drains
  kTrim,      // more on staying servers than are wanted
  kDamaged,   // just as many as are wanted, and a damaged one beside them
  kSpread,    // just as many as are wanted, in fewer zones than could be
  kGather,    // just as many as are wanted, but not in one copyset
  kUnbundle,  // a member of a draining bundle lacks replicas, and the bundle still protects it
  kRelocate,  // just as many as are wanted, and one can move to the disks of its class
};

struct Assessment {
  ChunkNeed need = ChunkNeed::kNone;
  // kCopy: replicas at hand, the fewer the more urgent. kDrain: those that stay.
  // Of a fragment: StripeStatus::Copies of those at hand.
  int urgency = 0;
};

// The one rule for what is wrong with a chunk, for repair, status, fsck and explanations alike.
// `view`: the one that the chunk was made with. Pure; O(replicas) for few replicas.
Assessment Assess(const ClusterView& view, const ChunkStatus& chunk);

// Of the copy that meets this need.
CopyPurpose PurposeOf(ChunkNeed need);

struct PlannedCopy {
  ServerIndex target;
  ServerIndex trim_from;  // of a move: the replica to trim afterwards; 0: none
};

// Chooses the target of one more replica of a chunk. (The server that sends is RankSources' first.)
//
// The target accepts replicas, has no replica of the chunk in any standing, room for it and a free
// slot; one in a zone that has none yet is preferred, then one in the chunk's copyset, even if that
// means waiting for a slot, and among equals the chance is proportional
// to free bytes. Only a chunk that has lost a replica is copied into a zone that has one while servers
// in new zones are merely busy: so nothing is moved twice. The target is in the chunk's home, unless only
// other servers have room, or a zone that the home should provide.
//   RESOURCE_EXHAUSTED / OVERLOADED         all that would do are at their limits: try again soon
//   FAILED_PRECONDITION / TOO_FEW_SERVERS   no server may take it: every one that accepts replicas
//                                           has it already, or there is none
//   RESOURCE_EXHAUSTED / NO_SPACE           those that may take it have no room
// Pure, but for the chance in `rng`. O(servers).
absl::StatusOr<PlannedCopy> PlanCopy(const ClusterView& view, const CopyLoads& loads,
                                     const CopySlots& slots, const ChunkStatus& chunk, Rng& rng);

// Which replica of a chunk with kDrain or kLeave goes: on the draining server of the lowest number.
ServerIndex ChooseLeaving(const ChunkStatus& chunk);

// Which replica of a chunk with kTrim or kSpread goes: on the fullest server, in a zone that has
// another one if any zone has two, then outside the chunk's home, and then outside the copyset of the others;
// ties by server number, so that two leaders choose the same. Only
// verified replicas beside it count for safety, so the caller has them verified first. Pure.
ServerIndex ChooseSurplus(const ClusterView& view, const ChunkStatus& chunk);

}  // namespace ballast::master
