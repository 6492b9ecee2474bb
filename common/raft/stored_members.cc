// SPDX-License-Identifier: Apache-2.0
#include "common/raft/stored_members.h"

#include "absl/functional/function_ref.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/raft/log/member_log.h"
#include "common/raft/log/raft_log.h"
#include "common/raft/membership_rules.h"
#include "common/raft/storage/raft_disk.h"
#include "common/rpc/peers/health_check.h"
#include "common/rpc/unary_call.h"
#include "common/types/error.h"

namespace ballast {

absl::StatusOr<v1::GetMembersResponse> ReadStoredMembers(FileSystem& fs,
                                                         const std::string& folder) {
  ASSIGN_OR_RETURN(const MemberIdentity identity, ReadMemberIdentity(fs, folder));
  ASSIGN_OR_RETURN(const Membership membership,
                   RaftLog::ReadMembership(fs, LogOptionsOf(identity, JoinPath(folder, "log"))));
  v1::GetMembersResponse response = DescribeMembership(membership);
  response.set_node_id(identity.node.value());
  response.set_group_id(identity.group.value());
  return response;
}

absl::StatusOr<std::string> OwnAddressOf(FileSystem& fs, const std::string& folder,
                                         const MemberIdentity& identity,
                                         const std::string& advertise) {
  if (!advertise.empty()) {
    RETURN_IF_ERROR(ValidateAddress(advertise));
    return advertise;
  }
  if (identity.format != kMemberFormatMembership) return identity.address();
  return RaftLog::ReadOwnAddress(fs, LogOptionsOf(identity, JoinPath(folder, "log")));
}

absl::Status RecoverMember(
    FileSystem& fs, const std::string& folder, absl::string_view service,
    const std::string& advertise,
    const std::function<std::unique_ptr<StateMachine>(const MemberIdentity&)>& make_machine,
    const ImageRewriter& rewrite) {
  if (!advertise.empty()) RETURN_IF_ERROR(ValidateAddress(advertise));
  ASSIGN_OR_RETURN(const std::unique_ptr<MemberFolder> member,
                   MemberFolder::Open(fs, folder, service));
  RaftLogOptions options = LogOptionsOf(member->identity(), member->log_folder());
  options.advertise = advertise;
  return RaftLog::ForceLoneVoter(fs, options, *make_machine(member->identity()), rewrite);
}

absl::Status CheckRecoveryNeeded(FileSystem& fs, const std::string& folder,
                                 absl::string_view service, const std::string& cluster_id) {
  constexpr absl::Duration kProbeTimeout = absl::Seconds(2);
  ASSIGN_OR_RETURN(const std::unique_ptr<MemberFolder> member,
                   MemberFolder::Open(fs, folder, service));
  if (cluster_id != member->identity().cluster_id) {
    return InvalidArgument(absl::StrCat(
        "recovery removes all other members and can lose the latest writes; to confirm, pass "
        "--cluster-id ",
        member->identity().cluster_id));
  }
  ASSIGN_OR_RETURN(const v1::GetMembersResponse group, ReadStoredMembers(fs, folder));
  size_t voters = 0;
  size_t responding = 0;
  for (const v1::GroupMember& voter : group.members()) {
    if (!voter.voter()) continue;
    ++voters;
    if (voter.node_id() == group.node_id() ||
        (!voter.address().empty() && AskHealth(voter.address(), "", kProbeTimeout).ok())) {
      ++responding;
    }
  }
  if (2 * responding <= voters) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat(responding, " of ", voters,
                   " voters are available, so the group needs no recovery: start this member"));
}

namespace {

constexpr char kDownloadName[] = "log/download";
constexpr char kDamagedName[] = "log/damaged";
constexpr absl::Duration kSourceProbeTimeout = absl::Seconds(2);
constexpr absl::Duration kSnapshotPageTimeout = absl::Seconds(20);

bool IsManifestName(const std::string& name) {
  return absl::StartsWith(name, "manifest-") && !absl::EndsWith(name, ".tmp");
}

// Manifests first: no snapshot may seem to exist without its files.
absl::Status EmptySnapshotDirectory(FileSystem& fs, const std::string& path, bool only_manifests) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(path));
  for (const bool manifests : {true, false}) {
    for (const std::string& name : names) {
      if (IsManifestName(name) == manifests) RETURN_IF_ERROR(fs.Remove(JoinPath(path, name)));
    }
    RETURN_IF_ERROR(fs.SyncDir(path));
    if (only_manifests) break;
  }
  return absl::OkStatus();
}

// The index of the last entry that the log has dropped.
absl::StatusOr<uint64_t> ReadLogBase(FileSystem& fs, const std::string& directory) {
  ASSIGN_OR_RETURN(const MemberIdentity identity, ReadMemberIdentity(fs, directory));
  WalReplay replay;
  RETURN_IF_ERROR(Wal::Read(fs, JoinPath(directory, "log/wal"),
                            {.cluster_id = identity.cluster_id, .group = identity.group.value()},
                            &replay));
  return replay.log().base_index();
}

absl::Status DownloadFrom(const std::string& peer, const MemberIdentity& identity,
                          SnapshotStore& store, const std::atomic<bool>& stop) {
  const auto channel = MakeChannel(peer);
  ASSIGN_OR_RETURN(const auto source, CallServer<v1::GetMembersResponse>(
                                          *channel, identity.cluster_id, v1::GetMembersRequest(),
                                          kSourceProbeTimeout));
  if (source.node_id() == identity.node.value()) return absl::NotFoundError("it is this member");
  if (source.group_id() != identity.group.value()) {
    return absl::NotFoundError("it is a member of another group");
  }
  v1::ReadSnapshotRequest request;
  using Sink = absl::FunctionRef<absl::Status(uint64_t, const std::string&)>;
  const auto read = [&](const std::string& name, uint64_t bytes_max, Sink sink) -> absl::Status {
    request.set_name(name);
    request.set_offset(0);
    while (!stop) {
      ASSIGN_OR_RETURN(const auto page,
                       CallServer<v1::ReadSnapshotResponse>(*channel, identity.cluster_id, request,
                                                            kSnapshotPageTimeout));
      if (page.file_bytes() > bytes_max) return absl::DataLossError("a file is too long");
      RETURN_IF_ERROR(sink(request.offset(), page.data()));
      request.set_index(page.index());
      request.set_term(page.term());
      request.set_offset(request.offset() + page.data().size());
      if (page.data().empty() || request.offset() >= page.file_bytes()) return absl::OkStatus();
    }
    return absl::CancelledError("stopped");
  };
  std::string encoded;
  RETURN_IF_ERROR(read("", kManifestBytesMax, [&](uint64_t, const std::string& data) {
    encoded += data;
    return absl::OkStatus();
  }));
  ASSIGN_OR_RETURN(const SnapshotManifest manifest, DecodeManifest(encoded));
  RETURN_IF_ERROR(store.CheckOwner(manifest));
  for (const SnapshotFile& file : manifest.files) {
    const auto write = [&](uint64_t offset, const std::string& data) {
      return store.WritePage(manifest.id, file.name, offset, data);
    };
    RETURN_IF_ERROR(read(file.name, file.bytes, write));
    RETURN_IF_ERROR(store.CheckImage(manifest.id, file));
  }
  return store.CommitSnapshot(manifest.id, manifest.files, manifest.configuration).status();
}

}  // namespace

absl::Status CheckLogIntact(FileSystem& fs, const std::string& directory) {
  RETURN_IF_ERROR(ReadLogBase(fs, directory).status());
  ASSIGN_OR_RETURN(const MemberIdentity identity, ReadMemberIdentity(fs, directory));
  const absl::Status voter = RaftDisk(fs, JoinPath(directory, "log"), {}).ReadVoter().status();
  const bool formatted_alone = !identity.joined && identity.voters.size() == 1;
  return absl::IsNotFound(voter) && formatted_alone ? absl::OkStatus() : voter;
}

bool AwaitsAdmission(FileSystem& fs, const std::string& directory) {
  const auto voter = RaftDisk(fs, JoinPath(directory, "log"), {}).ReadVoter();
  return voter.ok() && !voter->entered;
}

absl::Status DownloadSnapshot(FileSystem& fs, const std::string& directory,
                              const std::vector<std::string>& peers,
                              const std::atomic<bool>& stop) {
  ASSIGN_OR_RETURN(const MemberIdentity identity, ReadMemberIdentity(fs, directory));
  const std::string download = JoinPath(directory, kDownloadName);
  RETURN_IF_ERROR(fs.CreateDir(download));
  RETURN_IF_ERROR(fs.SyncDir(ParentPath(download)));
  SnapshotStore store(
      fs, download,
      {.cluster_id = identity.cluster_id, .group = identity.group.value(), .configuration = ""});
  RETURN_IF_ERROR(EmptySnapshotDirectory(fs, download, /*only_manifests=*/false));
  std::string failures;
  for (const std::string& peer : peers) {
    const absl::Status status = DownloadFrom(peer, identity, store, stop);
    if (status.ok()) return status;
    absl::StrAppend(&failures, "; ", peer, ": ", status.message());
    RETURN_IF_ERROR(EmptySnapshotDirectory(fs, download, /*only_manifests=*/false));
  }
  return absl::UnavailableError(absl::StrCat("no other node has sent an intact copy", failures));
}

absl::Status InstallDownloadedSnapshot(FileSystem& fs, const std::string& directory) {
  const std::string download = JoinPath(directory, kDownloadName);
  const std::string snapshots = JoinPath(directory, "log/snapshot");
  const std::vector<std::string> names = ListOrNone(fs, download);
  const auto manifest_name = std::find_if(names.begin(), names.end(), IsManifestName);
  if (manifest_name == names.end()) return absl::NotFoundError("no snapshot was downloaded");
  ASSIGN_OR_RETURN(const uint64_t base, ReadLogBase(fs, directory));
  const auto manifest = DecodeManifest(
      ReadFile(fs, JoinPath(download, *manifest_name), kManifestBytesMax).value_or(""));
  if (!manifest.ok() || manifest->id.index < base) {
    RETURN_IF_ERROR(EmptySnapshotDirectory(fs, download, /*only_manifests=*/false));
    return absl::UnavailableError("the other node's copy is older than this node's log");
  }
  // From here on, a start that finds no download fetches another.
  RETURN_IF_ERROR(RequireNewSnapshot(fs, directory));
  RETURN_IF_ERROR(fs.CreateDir(snapshots));
  RETURN_IF_ERROR(EmptySnapshotDirectory(fs, snapshots, /*only_manifests=*/true));
  for (const bool manifests : {false, true}) {
    for (const std::string& name : names) {
      if (IsManifestName(name) != manifests) continue;
      RETURN_IF_ERROR(fs.Rename(JoinPath(download, name), JoinPath(snapshots, name)));
    }
    RETURN_IF_ERROR(fs.SyncDir(snapshots));
    RETURN_IF_ERROR(fs.SyncDir(download));
  }
  RETURN_IF_ERROR(fs.Remove(download));
  RETURN_IF_ERROR(fs.Remove(JoinPath(directory, kDamagedName)));
  return fs.SyncDir(ParentPath(download));
}

absl::Status RequireNewSnapshot(FileSystem& fs, const std::string& directory) {
  return WriteFileAtomically(fs, JoinPath(directory, kDamagedName), "");
}

bool RequiresNewSnapshot(FileSystem& fs, const std::string& directory) {
  return fs.Exists(JoinPath(directory, kDamagedName)).value_or(false);
}

}  // namespace ballast
