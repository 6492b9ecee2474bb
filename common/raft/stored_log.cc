// SPDX-License-Identifier: Apache-2.0
#include "common/raft/stored_log.h"

#include <algorithm>
#include <utility>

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

}  // namespace ballast
