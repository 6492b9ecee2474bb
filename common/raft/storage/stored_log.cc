// SPDX-License-Identifier: Apache-2.0
#include "common/raft/storage/stored_log.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_replace.h"
#include "common/base/status_macros.h"

namespace ballast {
namespace {

Membership WithFormattedAddresses(const RaftLogOptions& options, Membership membership) {
  if (membership.version == kFormattedVersion && !options.joined) {
    for (auto& [node, member] : membership.members) {
      const auto address = options.addresses.find(node);
      if (address != options.addresses.end()) member.address = address->second;
    }
    membership.author_address = FormattedAddress(options);
  }
  return membership;
}

}  // namespace

std::string FormattedAddress(const RaftLogOptions& options) {
  const auto address = options.addresses.find(options.self);
  return address == options.addresses.end() ? std::string() : address->second;
}

std::string AddressInLog(const RaftLogOptions& options, const Membership& latest,
                         const VoterRecord& voter, const LogCache& log) {
  const LogEnd end{.term = log.TermAt(log.last_index()), .index = log.last_index()};
  const bool current = !options.joined || (voter.entered && end >= voter.floor);
  const std::string address = current ? latest.AddressOf(options.self) : std::string();
  return address.empty() ? FormattedAddress(options) : address;
}

absl::StatusOr<Membership> MembershipOfEntry(const RaftLogOptions& options, uint64_t index,
                                             absl::string_view payload) {
  ASSIGN_OR_RETURN(Membership membership, DecodeChangeEntry(index, payload));
  return WithFormattedAddresses(options, std::move(membership));
}

absl::StatusOr<Membership> MembershipOfSnapshot(const RaftLogOptions& options,
                                                absl::string_view image,
                                                absl::string_view configuration) {
  if (image.empty()) return MembershipOfEntry(options, kFormattedVersion, configuration);
  ASSIGN_OR_RETURN(Membership membership, DecodeMembership(image));
  return WithFormattedAddresses(options, std::move(membership));
}

absl::StatusOr<MembershipHistory> ReadMembershipHistory(
    const RaftLogOptions& options, SnapshotStore& snapshots,
    const std::optional<SnapshotManifest>& snapshot, const LogCache& log) {
  MembershipHistory history;
  uint64_t covered = log.base_index();
  if (snapshot.has_value()) {
    std::string image;
    for (const SnapshotFile& file : snapshot->files) {
      if (file.name == kMembersImageName) {
        ASSIGN_OR_RETURN(image, snapshots.ReadImage(snapshot->id, file));
      }
    }
    ASSIGN_OR_RETURN(Membership base,
                     MembershipOfSnapshot(options, image, snapshot->configuration));
    history.Reset(std::move(base));
    covered = std::max(covered, snapshot->id.index);
  }
  for (uint64_t index = covered + 1; index <= log.last_index(); ++index) {
    if (log.At(index).type == EntryType::kChange && index > history.latest().version) {
      ASSIGN_OR_RETURN(Membership next, MembershipOfEntry(options, index, *log.At(index).payload));
      history.Append(std::move(next));
    }
  }
  return history;
}

std::optional<std::string> MovedLoneAddress(const RaftLogOptions& options,
                                            const Membership& latest) {
  const std::string formatted = FormattedAddress(options);
  const std::string address = !options.advertise.empty()           ? options.advertise
                              : formatted != latest.author_address ? formatted
                                                                   : std::string();
  if (!latest.IsLoneVoter(options.self) || address.empty() ||
      address == latest.AddressOf(options.self)) {
    return std::nullopt;
  }
  return address;
}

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
