// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/env/files/file_system.h"
#include "common/raft/state_machine.h"
#include "common/raft/storage/member_folder.h"
#include "protos/membership_service.pb.h"

// The members of a group, in the directory of a shard controller or master that is not running.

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

}  // namespace ballast
