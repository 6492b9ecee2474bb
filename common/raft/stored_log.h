// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/raft/log_cache.h"
#include "common/raft/membership.h"
#include "common/raft/raft_log.h"
#include "common/raft/snapshot_store.h"

// Reading the membership from the files of a log. Errors: DATA_LOSS, and the disk's.

namespace ballast {

// A log that is not open.
struct StoredLog {
  std::optional<SnapshotManifest> snapshot;
  LogCache log;  // continues from the snapshot
  uint64_t term = 0;
  MembershipHistory members;
};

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

}  // namespace ballast
