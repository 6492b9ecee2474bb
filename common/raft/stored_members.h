// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/env/files/file_system.h"
#include "common/raft/state_machine.h"
#include "common/raft/storage/member_folder.h"
#include "protos/membership_service.pb.h"

// Inspection and repair of the directory of a shard controller or master, outside its running log.

namespace ballast {

// The latest membership in the log, committed or not; no leader and no progress. Takes no lock and
// changes nothing. Reads the whole log and snapshot.
//   NOT_FOUND   not formatted
//   DATA_LOSS   damaged
absl::StatusOr<v1::GetMembersResponse> ReadStoredMembers(FileSystem& fs, const std::string& folder);

// The address of the node with this identity: `advertise` unless that is empty, else its address in
// the stored membership, else the formatted one. Errors: INVALID_ARGUMENT, and ReadStoredMembers'.
absl::StatusOr<std::string> OwnAddressOf(FileSystem& fs, const std::string& folder,
                                         const MemberIdentity& identity,
                                         const std::string& advertise);

// Makes this node the only member of its group, with everything in its log. What only the other
// members had is lost. `advertise`: its address; empty: unchanged. Durable on return; repeat it
// after a crash.
//   FAILED_PRECONDITION   it has never received the group's data; codes of MemberFolder::Open
absl::Status RecoverMember(
    FileSystem& fs, const std::string& folder, absl::string_view service,
    const std::string& advertise,
    const std::function<std::unique_ptr<StateMachine>(const MemberIdentity&)>& make_machine,
    const std::function<absl::StatusOr<std::string>(std::string image)>& rewrite = nullptr);

// The checks before RecoverMember. Asks the other voters for their health, for up to a few seconds.
//   INVALID_ARGUMENT      `cluster_id`, the operator's confirmation, is not the directory's
//   FAILED_PRECONDITION   with this node, a majority of the voters responds; codes of MemberFolder::Open
absl::Status CheckRecoveryNeeded(FileSystem& fs, const std::string& folder,
                                 absl::string_view service, const std::string& cluster_id);

// Replaces a member's damaged snapshot, and with it its database, by another member's. The member
// keeps its log, so it forgets no vote and no entry, and needs no leader. `directory` is the member's
// (member_folder.h). All functions block.

// OK if the identity, the log and the voter record can be read. Requires: the log is not open.
absl::Status CheckLogIntact(FileSystem& fs, const std::string& directory);

// True if the member has to be admitted before it takes part (voter_entry.h).
bool AwaitsAdmission(FileSystem& fs, const std::string& directory);

// Downloads and verifies a snapshot of the first of `peers` that has an intact one. The log may be
// open. UNAVAILABLE: none has.
absl::Status DownloadSnapshot(FileSystem& fs, const std::string& directory,
                              const std::vector<std::string>& peers, const std::atomic<bool>& stop);

// Puts the download in place of the member's snapshots. Requires: the log is not open. Repeat it
// after a crash.
//   NOT_FOUND     there is no complete download
//   UNAVAILABLE   it ends before the log begins, and was removed
absl::Status InstallDownloadedSnapshot(FileSystem& fs, const std::string& directory);

// Records that the member cannot run until a download is installed.
absl::Status RequireNewSnapshot(FileSystem& fs, const std::string& directory);
bool RequiresNewSnapshot(FileSystem& fs, const std::string& directory);

}  // namespace ballast
