// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "common/raft/membership.h"
#include "common/raft/voter_entry.h"

// A *suspect* log may be an old copy, which lacks votes and entries that its node has acknowledged. It
// keeps its content, and enters its group again like a new directory (docs/internals/decisions/0012).
// Unlike new directories, suspect logs need no leader for that, so a whole group can move. Pure.

namespace ballast {

// In EntryAnswer::asked, makes the message the question of a suspect log.
inline constexpr uint64_t kSuspectQuestion = 0;

VoterRecord MakeSuspect(VoterRecord record, uint64_t incarnation);
bool IsSuspect(const VoterRecord& record);

// How a suspect log enters. Absent until all `others`, the other voters, have responded with their logs.
std::optional<EntryDecision> PlanSuspectEntry(
    NodeId self, const VoterRecord& record,
    const std::map<NodeId, std::optional<EntryAnswer>>& others);

// Whether the membership that a peer has `reported` is newer, and has a voter that `own` would not ask.
bool HasUnknownVoter(NodeId self, const Membership& own, const Membership& reported);

// Whether `reported` shows that `self`, now at `address`, has run elsewhere since `own` was logged.
bool HasRunElsewhere(NodeId self, const std::string& address, const Membership& own,
                     const Membership& reported);

}  // namespace ballast
