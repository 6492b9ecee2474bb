// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/env/files/file_system.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/ids.h"

// The folder of one member of a replicated group: who it is, fixed when it is formatted, and the
// lock that keeps a second process out. The log lives in a folder below it.
//
//   identity   text that people can read, closed by a CRC32C line
//   lock       empty; locked by the running process
//   log/       common/raft's own

namespace ballast {

// Formats of a member's directory (common/raft/FORMATS.md). Releases without feature levels
// write and open only the legacy format. No release wrote format 2.
inline constexpr uint32_t kMemberFormatLegacy = 1;
inline constexpr uint32_t kMemberFormatCurrent = 3;
// A spare, or a directory whose log or snapshot holds a membership change.
inline constexpr uint32_t kMemberFormatMembership = 4;

// Empty files in a directory of which ballastd keeps several copies. MemberFolder::Open renames the
// first to the second, which tells ballastd that this copy was written to without the others.
inline constexpr char kMirroredMarker[] = "mirrored";
inline constexpr char kDetachedMarker[] = "detached";

struct MemberIdentity {
  std::string service;     // "shardctl" or "master": one does not open the other's folder
  std::string cluster_id;  // UUID
  uint32_t shard_count = 0;
  GroupId group;  // 0 for shardctl's own log
  NodeId node;    // one of `voters`
  // 1, 3 or 5, by node id, as formatted. The log has the current members (stored_members.h).
  std::vector<MasterEndpoint> voters;
  uint32_t format = kMemberFormatCurrent;
  // Formatted as a spare: `voters` has only this node's address. Implies kMemberFormatMembership.
  bool joined = false;

  // The address that this node was formatted with.
  const std::string& address() const;
  // Empty if there is no such voter.
  std::string AddressOf(NodeId id) const;
  std::map<NodeId, std::string> Addresses() const;
};

// "1=HOST:PORT,2=HOST:PORT,...": 1, 3 or 5 voters in any order. INVALID_ARGUMENT otherwise.
absl::StatusOr<std::vector<MasterEndpoint>> ParseVoters(const std::vector<std::string>& voters);

// Makes `folder` (its parent must exist) with this identity. `make_log` gets the path of the empty
// folder for the log and makes it durable. The identity is written last, so a crash leaves a folder
// that can be formatted again. Durable on return.
//   INVALID_ARGUMENT      the identity breaks a rule above
//   ALREADY_EXISTS        formatted already; untouched
//   FAILED_PRECONDITION   it holds something else, or a process has it
//   whatever make_log says
absl::Status FormatMemberFolder(FileSystem& fs, const std::string& folder,
                                const MemberIdentity& identity,
                                absl::AnyInvocable<absl::Status(const std::string&)> make_log);

// Replaces the voters in the identity of a folder that the caller holds. Durable on return.
// The directory keeps its format, whatever `identity` says.
absl::Status ChangeVoters(FileSystem& fs, const std::string& folder, MemberIdentity identity,
                          std::vector<MasterEndpoint> voters);

// Parses the content of an identity file; `path` is for messages.
//   DATA_LOSS             damaged
//   FAILED_PRECONDITION   intact, but written in the format of a newer release
absl::StatusOr<MemberIdentity> DecodeMemberIdentity(const std::string& path,
                                                    const std::string& text);

// Reads and parses a directory's identity without taking its lock.
absl::StatusOr<MemberIdentity> ReadMemberIdentity(FileSystem& fs, const std::string& folder);

// MigrationId::kMemberFormat: gives a directory of the legacy format the current one.
// Idempotent, atomic and durable on return. Takes no lock: the
// caller excludes other writers of the identity. Errors: DecodeMemberIdentity's and the disk's.
absl::Status MarkCurrentFormat(FileSystem& fs, const std::string& folder);

// The same for kMemberFormatMembership.
absl::Status MarkMembershipFormat(FileSystem& fs, const std::string& folder);

// Makes `identity` that of a spare. INVALID_ARGUMENT if it has other voters than itself.
absl::Status MakeSpare(MemberIdentity& identity);

// Holds the folder's lock until destroyed.
class MemberFolder {
 public:
  //   NOT_FOUND             not formatted
  //   FAILED_PRECONDITION   formatted for another service or by a newer release, or in use
  //   DATA_LOSS             the identity is damaged
  static absl::StatusOr<std::unique_ptr<MemberFolder>> Open(FileSystem& fs,
                                                            const std::string& folder,
                                                            absl::string_view service);

  const MemberIdentity& identity() const { return identity_; }
  // Where the log is; exists.
  std::string log_folder() const { return JoinPath(folder_, "log"); }

 private:
  MemberFolder(std::string folder, std::unique_ptr<FileLock> lock, MemberIdentity identity)
      : folder_(std::move(folder)), lock_(std::move(lock)), identity_(std::move(identity)) {}

  const std::string folder_;
  const std::unique_ptr<FileLock> lock_;
  const MemberIdentity identity_;
};

}  // namespace ballast
