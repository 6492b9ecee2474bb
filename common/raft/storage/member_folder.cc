// SPDX-License-Identifier: Apache-2.0
#include "common/raft/storage/member_folder.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/check.h"
#include "common/base/crc.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/env/files/private_files.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/migrations.h"

namespace ballast {
namespace {

constexpr char kTitle[] = "ballast member folder, format ";
constexpr uint64_t kIdentityBytesMax = KiB(4);

std::string IdentityPath(const std::string& folder) { return JoinPath(folder, "identity"); }

absl::Status Validate(const MemberIdentity& identity) {
  if (identity.service.empty() ||
      identity.service.find_first_not_of("abcdefghijklmnopqrstuvwxyz") != std::string::npos) {
    return InvalidArgument("a service name must consist of lower-case letters");
  }
  if (identity.format != kMemberFormatLegacy && identity.format != kMemberFormatCurrent &&
      identity.format != kMemberFormatMembership) {
    return InvalidArgument(absl::StrCat("unknown directory format ", identity.format));
  }
  if (identity.joined &&
      (identity.format != kMemberFormatMembership || identity.voters.size() != 1)) {
    return InvalidArgument("with --join, --voters must list only this node");
  }
  if (!IsUuid(identity.cluster_id)) {
    return InvalidArgument("a cluster id must be a lower-case UUID");
  }
  if (identity.shard_count < 1 || identity.shard_count > kShardsMax) {
    return InvalidArgument(absl::StrCat("a cluster must have 1 to ", kShardsMax, " shards"));
  }
  if (identity.AddressOf(identity.node).empty()) {
    return InvalidArgument(
        absl::StrCat("node ", identity.node.value(), " is not one of the voters"));
  }
  return absl::OkStatus();
}

std::string ChecksumLine(absl::string_view body) {
  return absl::StrFormat("crc32c %08x\n", ComputeCrc32c(body).value);
}

std::string Encode(const MemberIdentity& identity) {
  std::string body =
      absl::StrCat(kTitle, identity.format, "\nservice ", identity.service, "\ncluster ",
                   identity.cluster_id, "\nshards ", identity.shard_count, "\ngroup ",
                   identity.group.value(), "\nnode ", identity.node.value(), "\n");
  for (const MasterEndpoint& voter : identity.voters) {
    absl::StrAppend(&body, "voter ", voter.node.value(), "=", voter.address, "\n");
  }
  if (identity.joined) {
    body += "joined\n";
  }
  return body + ChecksumLine(body);
}

// The first and the last line are the same in every format. 0 if either is damaged.
uint32_t IntactFormat(absl::string_view text) {
  const absl::string_view body = text.substr(0, text.rfind("crc32c "));
  absl::string_view title = body.substr(0, body.find('\n'));
  uint32_t format = 0;
  const bool intact = text.substr(body.size()) == ChecksumLine(body) &&
                      absl::ConsumePrefix(&title, kTitle) && absl::SimpleAtoi(title, &format);
  return intact ? format : 0;
}

absl::Status CheckFormattable(FileSystem& fs, const std::string& folder) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(folder));
  for (const std::string& name : names) {
    if (name == "identity") {
      return absl::AlreadyExistsError(absl::StrCat(folder, " is already formatted"));
    }
    // What an interrupted format can have left.
    if (name != "lock" && name != "log" && name != kClosedMarker &&
        !absl::StartsWith(name, "identity.")) {
      return absl::FailedPreconditionError(
          absl::StrCat(folder, " is not empty: it contains ", name));
    }
  }
  // Only a log that has run has a reserve.
  ASSIGN_OR_RETURN(const bool used, fs.Exists(JoinPath(folder, "log/reserve")));
  if (used) {
    return absl::FailedPreconditionError(absl::StrCat(
        folder,
        " has lost its identity file but still has a log, which formatting would delete; "
        "restore that file, or move the directory aside"));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<FileLock>> LockFolder(FileSystem& fs, const std::string& folder) {
  auto lock = fs.Lock(JoinPath(folder, "lock"));
  if (lock.status().code() == absl::StatusCode::kFailedPrecondition) {
    return absl::FailedPreconditionError(
        absl::StrCat("another process is using the directory ", folder));
  }
  return lock;
}

absl::Status RaiseFormat(FileSystem& fs, const std::string& folder, uint32_t format) {
  ASSIGN_OR_RETURN(MemberIdentity identity, ReadMemberIdentity(fs, folder));
  if (identity.format >= format) {
    return fs.SyncDir(folder);  // an earlier call may have been interrupted after its rename
  }
  if (identity.format == kMemberFormatLegacy)
    LogMigrationRunning(MigrationId::kMemberFormat, folder);
  identity.format = format;
  return WriteFileAtomically(fs, IdentityPath(folder), Encode(identity));
}

}  // namespace

const std::string& MemberIdentity::address() const {
  const auto own = std::ranges::find(voters, node, &MasterEndpoint::node);
  CHECK(own != voters.end()) << "node " << node << " is no voter";
  return own->address;
}

std::map<NodeId, std::string> MemberIdentity::Addresses() const {
  std::map<NodeId, std::string> addresses;
  for (const MasterEndpoint& voter : voters) {
    addresses[voter.node] = voter.address;
  }
  return addresses;
}

std::string MemberIdentity::AddressOf(NodeId id) const {
  const auto voter = std::ranges::find(voters, id, &MasterEndpoint::node);
  return voter == voters.end() ? "" : voter->address;
}

absl::StatusOr<std::vector<MasterEndpoint>> ParseVoters(const std::vector<std::string>& voters) {
  v1::GroupInfo group;
  group.set_group_id(1);
  for (const std::string& voter : voters) {
    const std::pair<absl::string_view, absl::string_view> parts =
        absl::StrSplit(voter, absl::MaxSplits('=', 1));
    uint32_t node = 0;
    if (!absl::SimpleAtoi(parts.first, &node)) {
      return InvalidArgument(
          absl::StrCat("'", voter, "' is not a voter of the form NODE=HOST:PORT"));
    }
    v1::MasterAddress* added = group.add_masters();
    added->set_node_id(node);
    added->set_address(std::string(parts.second));
  }
  RETURN_IF_ERROR(ValidateGroup(group));
  std::vector<MasterEndpoint> parsed;
  for (const v1::MasterAddress& master : group.masters()) {
    parsed.push_back({NodeId(master.node_id()), master.address()});
  }
  std::ranges::sort(parsed, {}, &MasterEndpoint::node);
  return parsed;
}

absl::Status FormatMemberFolder(FileSystem& fs, const std::string& folder,
                                const MemberIdentity& identity,
                                absl::AnyInvocable<absl::Status(const std::string&)> make_log) {
  RETURN_IF_ERROR(Validate(identity));
  RETURN_IF_ERROR(fs.CreateDir(folder));
  RETURN_IF_ERROR(CheckFormattable(fs, folder));
  ASSIGN_OR_RETURN(const std::unique_ptr<FileLock> lock, LockFolder(fs, folder));
  RETURN_IF_ERROR(CheckFormattable(fs, folder));  // another format may have just ended
  RETURN_IF_ERROR(fs.SyncDir(ParentPath(folder)));
  const std::string log = JoinPath(folder, "log");
  RETURN_IF_ERROR(RemoveTree(fs, log));  // of an interrupted format, perhaps of another cluster
  RETURN_IF_ERROR(fs.CreateDir(log));
  RETURN_IF_ERROR(MarkClosed(fs, folder));  // syncs the directory
  RETURN_IF_ERROR(make_log(log));
  return WriteFileAtomically(fs, IdentityPath(folder), Encode(identity));
}

absl::Status ChangeVoters(FileSystem& fs, const std::string& folder, MemberIdentity identity,
                          std::vector<MasterEndpoint> voters) {
  ASSIGN_OR_RETURN(const MemberIdentity stored, ReadMemberIdentity(fs, folder));
  identity.format = stored.format;
  identity.joined = stored.joined;
  identity.voters = std::move(voters);
  RETURN_IF_ERROR(Validate(identity));
  return WriteFileAtomically(fs, IdentityPath(folder), Encode(identity));
}

// Strict: what Encode would not write is not read.
absl::StatusOr<MemberIdentity> DecodeMemberIdentity(const std::string& path,
                                                    const std::string& text) {
  const absl::Status damaged = absl::DataLossError(absl::StrCat(path, " is damaged"));
  MemberIdentity identity;
  identity.format = IntactFormat(text);
  if (identity.format > kMemberFormatMembership) {
    return absl::FailedPreconditionError(absl::StrCat(
        path, " has format ", identity.format, ", but this release supports formats up to ",
        kMemberFormatMembership, ": run a newer release"));
  }
  std::vector<std::string> voters;
  uint32_t group = 0;
  uint32_t node = 0;
  bool numbers = true;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    const std::pair<absl::string_view, absl::string_view> field =
        absl::StrSplit(line, absl::MaxSplits(' ', 1));
    if (field.first == "service") {
      identity.service = std::string(field.second);
    } else if (field.first == "cluster") {
      identity.cluster_id = std::string(field.second);
    } else if (field.first == "shards") {
      numbers = numbers && absl::SimpleAtoi(field.second, &identity.shard_count);
    } else if (field.first == "group") {
      numbers = numbers && absl::SimpleAtoi(field.second, &group);
    } else if (field.first == "node") {
      numbers = numbers && absl::SimpleAtoi(field.second, &node);
    } else if (field.first == "voter") {
      voters.emplace_back(field.second);
    } else if (field.first == "joined") {
      identity.joined = true;
    }
  }
  identity.group = GroupId(group);
  identity.node = NodeId(node);
  auto parsed = ParseVoters(voters);
  if (!numbers || !parsed.ok()) {
    return damaged;
  }
  identity.voters = *std::move(parsed);
  if (!Validate(identity).ok() || Encode(identity) != text) {
    return damaged;
  }
  return identity;
}

absl::StatusOr<MemberIdentity> ReadMemberIdentity(FileSystem& fs, const std::string& folder) {
  ASSIGN_OR_RETURN(const std::string text, ReadFile(fs, IdentityPath(folder), kIdentityBytesMax));
  return DecodeMemberIdentity(IdentityPath(folder), text);
}

absl::Status MarkCurrentFormat(FileSystem& fs, const std::string& folder) {
  return RaiseFormat(fs, folder, kMemberFormatCurrent);
}

absl::Status MarkMembershipFormat(FileSystem& fs, const std::string& folder) {
  return RaiseFormat(fs, folder, kMemberFormatMembership);
}

absl::Status MakeSpare(MemberIdentity& identity) {
  identity.joined = true;
  identity.format = kMemberFormatMembership;
  return Validate(identity);
}

absl::StatusOr<std::unique_ptr<MemberFolder>> MemberFolder::Open(FileSystem& fs,
                                                                 const std::string& folder,
                                                                 absl::string_view service) {
  ASSIGN_OR_RETURN(const bool formatted, fs.Exists(IdentityPath(folder)));
  if (!formatted) {
    return absl::NotFoundError(absl::StrCat(folder, " is not formatted: run '", service,
                                            " format --folder ", folder, "' first"));
  }
  ASSIGN_OR_RETURN(std::unique_ptr<FileLock> lock, LockFolder(fs, folder));
  ASSIGN_OR_RETURN(MemberIdentity identity, ReadMemberIdentity(fs, folder));
  if (identity.service != service) {
    return absl::FailedPreconditionError(
        absl::StrCat(folder, " is the directory of a ", identity.service, ", not of a ", service));
  }
  // Some copying tools omit empty directories. The log notices if it needs a snapshot.
  const std::string snapshots = JoinPath(folder, "log/snapshot");
  if (!fs.Exists(snapshots).value_or(true) &&
      fs.Exists(JoinPath(folder, "log/wal")).value_or(false)) {
    RETURN_IF_ERROR(fs.CreateDir(snapshots));
    RETURN_IF_ERROR(fs.SyncDir(ParentPath(snapshots)));
  }
  ASSIGN_OR_RETURN(const bool mirrored, fs.Exists(JoinPath(folder, kMirroredMarker)));
  if (mirrored) {
    RETURN_IF_ERROR(
        fs.Rename(JoinPath(folder, kMirroredMarker), JoinPath(folder, kDetachedMarker)));
    RETURN_IF_ERROR(fs.SyncDir(folder));
  }
  return std::unique_ptr<MemberFolder>(
      new MemberFolder(folder, std::move(lock), std::move(identity)));
}

}  // namespace ballast
