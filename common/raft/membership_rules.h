// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/raft/membership.h"
#include "common/types/ids.h"
#include "protos/membership_service.pb.h"

// Which membership changes a leader accepts. Pure.

namespace ballast {

// Whether a follower keeps up with the log: a round ends when it has acknowledged what the leader
// had at the start of that round, and it keeps up if its last round was short and is recent.
class CatchUpRounds {
 public:
  void OnAcknowledged(uint64_t index, uint64_t last_index, uint64_t now_ms, uint64_t round_ms_max) {
    if (goal_ != 0 && index < goal_) return;
    const bool in_time = index >= last_index || (goal_ != 0 && now_ms - begun_ms_ <= round_ms_max);
    until_ms_ = in_time ? now_ms + 2 * round_ms_max : 0;
    goal_ = last_index;
    begun_ms_ = now_ms;
  }
  bool KeepsUp(uint64_t now_ms) const { return now_ms < until_ms_; }

 private:
  uint64_t goal_ = 0;
  uint64_t begun_ms_ = 0;
  uint64_t until_ms_ = 0;
};

// What a leader knows about the members. It is in both sets itself.
struct MemberProgress {
  std::set<NodeId> responding;
  std::set<NodeId> caught_up;
};

// Returns `current` with the change applied and the same version; `current` itself if the change is
// already in effect. Errors: those of ChangeMembers that depend only on the arguments.
absl::StatusOr<Membership> PlanMembershipChange(const Membership& current,
                                                const v1::ChangeMembersRequest& request,
                                                const MemberProgress& progress);

// UNSAFE_CHANGE unless the voters of `next` that respond are a majority.
absl::Status CheckMajorityResponds(const Membership& next, const MemberProgress& progress);

// Fills in the version and the members, without their progress.
v1::GetMembersResponse DescribeMembership(const Membership& membership);

}  // namespace ballast
