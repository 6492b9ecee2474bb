// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/raft/log/raft_log.h"
#include "common/raft/membership.h"
#include "common/raft/storage/log_cache.h"
#include "common/raft/storage/snapshot_store.h"
#include "common/raft/storage/voter_entry.h"

namespace ballast {

// Reading the membership from the files of a log. Errors: DATA_LOSS, and the disk's.

// A log that is not open.
struct StoredLog {
  std::optional<SnapshotManifest> snapshot;
  LogCache log;  // continues from the snapshot
  uint64_t term = 0;
  MembershipHistory members;
};

inline SnapshotStore::Owner SnapshotOwnerOf(const RaftLogOptions& options,
                                            std::string configuration) {
  return {options.cluster_id, options.group.value(), std::move(configuration)};
}

// The membership of the CHANGE entry at `index`, with the formatted addresses if it has none.
absl::StatusOr<Membership> MembershipOfEntry(const RaftLogOptions& options, uint64_t index,
                                             absl::string_view payload);

// `image`: the members image; empty if the snapshot has none. `configuration`: of its manifest.
absl::StatusOr<Membership> MembershipOfSnapshot(const RaftLogOptions& options,
                                                absl::string_view image,
                                                absl::string_view configuration);

absl::StatusOr<MembershipHistory> ReadMembershipHistory(
    const RaftLogOptions& options, SnapshotStore& snapshots,
    const std::optional<SnapshotManifest>& snapshot, const LogCache& log);

// A lone voter decides its own address: options.advertise, or else the one in its identity if that
// was changed after `latest` was written. Returns it if it differs from the one in `latest`.
std::optional<std::string> MovedLoneAddress(const RaftLogOptions& options,
                                            const Membership& latest);

// This node's address in `latest`. The formatted one if it is not a member, or if a joined directory
// is below its floor, where it may see the address of an earlier directory with its node id.
std::string AddressInLog(const RaftLogOptions& options, const Membership& latest,
                         const VoterRecord& voter, const LogCache& log);

// This node's address in its identity.
std::string FormattedAddress(const RaftLogOptions& options);

// A *suspect* log may be an old copy, which lacks votes and entries that its node has acknowledged. It
// keeps its content, and enters its group again like a new directory (voter_entry.h).
// Unlike new directories, suspect logs need no leader for that, so a whole group can move. Pure.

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
