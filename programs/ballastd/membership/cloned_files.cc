// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/membership/cloned_files.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/mirror/layout.h"
#include "common/security/security_directory.h"
#include "importer/backup/added_disks.h"
#include "programs/ballastd/disks/disk_entries.h"
#include "programs/ballastd/hold/hold_files.h"

namespace ballast::standalone {
namespace {

constexpr absl::Duration kSuspectSilenceMin = absl::Seconds(2);
// The last messages of a previous run cannot account for more of these periods.
constexpr int kSilencesUntilDuplicate = 3;

constexpr char kJoinAsNewAdvice[] =
    "run 'ballast machine add' on a node of the cluster and start this machine with --join";

}  // namespace

CloneVerdict JudgeClone(const CloneEvidence& evidence) {
  using Kind = CloneVerdict::Kind;
  for (const auto& [address, group] : evidence.controllers) {
    if (group.node_id() == evidence.node_id) return {Kind::kDuplicate, address};
  }
  // An ordinary restart waits for one election timeout of silence at most.
  const absl::Duration long_silence = std::max(kSuspectSilenceMin, 2 * evidence.election_timeout);
  const bool suspect = evidence.moves || evidence.heard_for > evidence.election_timeout;
  for (const auto& [address, group] : evidence.controllers) {
    for (const v1::GroupMember& member : group.members()) {
      const bool measured = group.is_leader() ? member.responds() : member.silent_ms() != 0;
      const absl::Duration silence = suspect || member.address() != evidence.address
                                         ? long_silence
                                         : evidence.election_timeout;
      if (member.node_id() != evidence.node_id || !measured ||
          absl::Milliseconds(member.silent_ms()) >= silence) {
        continue;
      }
      const bool certain = evidence.heard_for > kSilencesUntilDuplicate * long_silence;
      return {certain ? Kind::kDuplicate : Kind::kHeard, member.address()};
    }
  }
  if (!evidence.stalled.empty()) return {Kind::kStalled, evidence.stalled};
  // Behind a port mapping, only a running peer can prove the address.
  if (!evidence.reachable && (evidence.needs_peers || !evidence.controllers.empty())) {
    return {Kind::kUnreachable, evidence.address};
  }
  CloneVerdict unique;
  for (const auto& [address, group] : evidence.controllers) {
    if (group.version() > unique.group.version()) unique.group = group;
  }
  return unique;
}

std::string FindSuccessor(const v1::GetMembersResponse& own, const v1::GetMembersResponse& reported,
                          std::set<std::string> addresses) {
  if (reported.version() <= own.version()) return "";
  for (const v1::GroupMember& member : own.members()) {
    if (member.node_id() == own.node_id()) addresses.insert(member.address());
  }
  // When another node takes this one's address, this one is listed at the address that became free.
  std::string successor;
  for (const v1::GroupMember& member : reported.members()) {
    const bool is_self = member.node_id() == own.node_id();
    if (addresses.contains(member.address())) return "";
    if (is_self && member.voter()) successor = member.address();
  }
  const auto was_there = [&](const v1::GroupMember& one) { return one.address() == successor; };
  return absl::c_any_of(own.members(), was_there) ? "" : successor;
}

absl::Status ExplainClone(const CloneVerdict& verdict, const std::string& name) {
  switch (verdict.kind) {
    case CloneVerdict::Kind::kUnique:
      break;
    case CloneVerdict::Kind::kDuplicate:
      return absl::InvalidArgumentError(absl::StrCat(
          "node ", name, " is already running at ", verdict.address,
          ", and one of the two machines is a clone of the other. To add this one as a new node, ",
          kJoinAsNewAdvice, "; to run it as node ", name, ", stop the other one first"));
    case CloneVerdict::Kind::kHeard:
      return absl::UnavailableError(absl::StrCat("the cluster still receives messages from node ",
                                                 name, " at ", verdict.address));
    case CloneVerdict::Kind::kStalled:
      return absl::UnavailableError(absl::StrCat(
          "node ", name, " may still be running at ", verdict.address,
          ", which accepts connections and does not respond; if the node has moved, stop that "
          "process"));
    case CloneVerdict::Kind::kUnreachable:
      return absl::UnavailableError(absl::StrCat(
          "other nodes look for node ", name, " at ", verdict.address,
          ", which does not lead to this machine. If the node has moved, restart it with its new "
          "--cluster-address; if this is a clone, ",
          kJoinAsNewAdvice, " and its own --cluster-address"));
  }
  return absl::OkStatus();
}

std::optional<std::string> AddressOnOtherNode(const v1::ListNodesResponse& cluster,
                                              const v1::Registry& registry, uint32_t node_id,
                                              const std::string& server_id) {
  const bool owned = absl::c_any_of(cluster.nodes(), [&](const v1::Node& node) {
    return node.node_id() != node_id && node.state() == v1::NODE_STATE_ACTIVE &&
           absl::c_linear_search(node.server_ids(), server_id);
  });
  const auto server = absl::c_find_if(registry.servers(), [&](const v1::RegisteredServer& one) {
    return one.server_id() == server_id && one.state() != v1::SERVER_STATE_REMOVED;
  });
  if (!owned || server == registry.servers().end()) return std::nullopt;
  const bool shared = absl::c_any_of(registry.servers(), [&](const v1::RegisteredServer& other) {
    return other.server_id() != server_id && other.address() == server->address() &&
           other.state() != v1::SERVER_STATE_REMOVED;
  });
  return shared ? std::nullopt : std::optional(server->address());
}

bool IsKeptByOriginal(const v1::ListNodesResponse& cluster, const std::set<uint32_t>& former_ids,
                      const std::string& server_id) {
  return absl::c_any_of(cluster.nodes(), [&](const v1::Node& node) {
    // A restore leaves the other nodes active, and revokes their credentials.
    const auto is_valid = [&node](const v1::Principal& principal) {
      return principal.id() == node.principal_id() && !principal.revoked();
    };
    return former_ids.contains(node.node_id()) && node.state() == v1::NODE_STATE_ACTIVE &&
           absl::c_any_of(cluster.principals(), is_valid) &&
           absl::c_linear_search(node.server_ids(), server_id);
  });
}

namespace {

constexpr char kClonePendingName[] = "clone.pending";
constexpr char kCloneKeptPrefix[] = "clone.before-join-";
// A start finds the added disks and the metadata directories through the last two.
constexpr const char* kClonedEntries[] = {"shardctl",
                                          "master",
                                          mirror::kNextMasterName,
                                          mirror::kFormerMasterName,
                                          kDamagedMetadataName,
                                          "metadata-backups",
                                          hold::kHoldsName,
                                          hold::kAfterHoldName,
                                          security::kSecurityDirectoryName,
                                          "chunkserver",
                                          backup::kAddedDisksName,
                                          mirror::kRecordName};

// A copy on the original's machine still names the original's added disks and metadata directories.
absl::Status CheckCloneUnused(FileSystem& fs, const std::string& directory) {
  for (const char* name : {"chunkserver/lock", "shardctl/lock", "master/lock"}) {
    const std::string path = JoinPath(directory, name);
    if (fs.Exists(path).value_or(false) && absl::IsFailedPrecondition(fs.Lock(path).status())) {
      return absl::FailedPreconditionError(
          absl::StrCat("another process is using the directory ", directory));
    }
  }
  return absl::OkStatus();
}

std::vector<std::string> PendingClones(FileSystem& fs, std::vector<std::string> directories) {
  std::erase_if(directories, [&fs](const std::string& directory) {
    return !fs.Exists(JoinPath(directory, kClonePendingName)).value_or(false);
  });
  return directories;
}

absl::StatusOr<std::string> UnusedClonePath(FileSystem& fs, const std::string& directory) {
  for (int number = 1;; ++number) {
    std::string path = JoinPath(directory, absl::StrCat(kCloneKeptPrefix, number));
    ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
    if (!exists) return path;
  }
}

absl::Status MoveClonedEntry(FileSystem& fs, const std::string& from, const char* name,
                             const std::string& to) {
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(JoinPath(from, name)));
  if (!exists) return absl::OkStatus();
  RETURN_IF_ERROR(fs.Rename(JoinPath(from, name), JoinPath(to, name)));
  RETURN_IF_ERROR(fs.SyncDir(to));
  return fs.SyncDir(from);
}

absl::Status FinishPendingClones(FileSystem& fs, const std::vector<std::string>& pending) {
  for (const char* name : kClonedEntries) {
    for (const std::string& directory : pending) {
      RETURN_IF_ERROR(MoveClonedEntry(fs, directory, name, JoinPath(directory, kClonePendingName)));
    }
  }
  for (const std::string& directory : pending) {
    ASSIGN_OR_RETURN(const std::string kept, UnusedClonePath(fs, directory));
    RETURN_IF_ERROR(fs.Rename(JoinPath(directory, kClonePendingName), kept));
    RETURN_IF_ERROR(fs.SyncDir(directory));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status SetCloneAside(FileSystem& fs, const std::vector<std::string>& directories) {
  for (const std::string& directory : directories) RETURN_IF_ERROR(CheckCloneUnused(fs, directory));
  std::vector<std::string> pending;
  for (const std::string& directory : directories) {
    const auto has = [&](const char* name) {
      return fs.Exists(JoinPath(directory, name)).value_or(true);
    };
    if (absl::c_none_of(kClonedEntries, has)) continue;
    RETURN_IF_ERROR(fs.CreateDir(JoinPath(directory, kClonePendingName)));
    RETURN_IF_ERROR(fs.SyncDir(directory));
    pending.push_back(directory);
  }
  return FinishPendingClones(fs, pending);
}

bool IsClonePending(FileSystem& fs, const std::vector<std::string>& directories) {
  return !PendingClones(fs, directories).empty();
}

absl::Status ResumeCloneAside(FileSystem& fs, const std::vector<std::string>& directories) {
  const std::vector<std::string> pending = PendingClones(fs, directories);
  for (const std::string& directory : pending) {
    ASSIGN_OR_RETURN(const auto moved, fs.List(JoinPath(directory, kClonePendingName)));
    if (!moved.empty()) return FinishPendingClones(fs, pending);
  }
  for (const std::string& directory : pending) {
    RETURN_IF_ERROR(fs.Remove(JoinPath(directory, kClonePendingName)));
    RETURN_IF_ERROR(fs.SyncDir(directory));
  }
  return absl::OkStatus();
}

absl::Status SetClonedChunksAside(FileSystem& fs, const std::string& disk) {
  RETURN_IF_ERROR(CheckCloneUnused(fs, disk));
  ASSIGN_OR_RETURN(const std::string kept, UnusedClonePath(fs, disk));
  RETURN_IF_ERROR(fs.CreateDir(kept));
  RETURN_IF_ERROR(fs.SyncDir(disk));
  return MoveClonedEntry(fs, disk, "chunkserver", kept);
}

void NoteClonedFiles(FileSystem& fs, const std::vector<std::string>& directories,
                     std::vector<std::string>& notes) {
  for (const std::string& directory : directories) {
    for (const std::string& name : ListOrNone(fs, directory)) {
      if (!name.starts_with(kCloneKeptPrefix)) continue;
      notes.push_back(absl::StrCat("the files of the node that this one was cloned from are in ",
                                   JoinPath(directory, name),
                                   "; delete that once 'ballast fsck' passes"));
    }
  }
}

}  // namespace ballast::standalone
