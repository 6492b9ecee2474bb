// SPDX-License-Identifier: Apache-2.0
#include "common/raft/suspect_log.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/str_replace.h"

namespace ballast {

VoterRecord MakeSuspect(VoterRecord record, uint64_t incarnation) {
  record.incarnation = std::max<uint64_t>(incarnation, 1);
  record.entered = false;
  record.floor = std::max(record.floor, LogEnd{.term = 1, .index = 1});
  return record;
}

bool IsSuspect(const VoterRecord& record) { return !record.entered && record.floor.index != 0; }

std::optional<EntryDecision> PlanSuspectEntry(
    NodeId self, const VoterRecord& record,
    const std::map<NodeId, std::optional<EntryAnswer>>& others) {
  EntryDecision decision;
  decision.record = record;
  decision.record.entered = true;
  decision.record.floor = {};
  decision.vote = self.value();  // another copy may have voted in that term
  for (const auto& [node, answer] : others) {
    if (!answer.has_value() || (!answer->voter.entered && !IsSuspect(answer->voter))) {
      return std::nullopt;
    }
    decision.term = std::max(decision.term, answer->term);
    decision.record.floor = std::max(decision.record.floor, answer->end);
  }
  return decision;
}

bool HasUnknownVoter(NodeId self, const Membership& own, const Membership& reported) {
  return reported.version > own.version && absl::c_any_of(reported.members, [&](const auto& one) {
           return one.first != self && reported.IsVoter(one.first) && !own.IsVoter(one.first);
         });
}

bool HasRunElsewhere(NodeId self, const std::string& address, const Membership& own,
                     const Membership& reported) {
  // When members exchange addresses, one has a leading zero in its port for a while, and one that is
  // off is listed at the address that became free.
  const auto lists = [](const Membership& membership, const std::string& wanted) {
    return absl::c_any_of(membership.members, [&wanted](const auto& one) {
      return absl::StrReplaceAll(one.second.address, {{":0", ":"}}) ==
             absl::StrReplaceAll(wanted, {{":0", ":"}});
    });
  };
  return reported.version > own.version && reported.Has(self) && !address.empty() &&
         !lists(reported, address) && !lists(own, reported.AddressOf(self));
}

}  // namespace ballast
