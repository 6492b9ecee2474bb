// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/metadata/metadata_directories.h"

#include <unistd.h>

#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/cli/disk_arguments.h"
#include "common/env/files/disk_reserve.h"
#include "common/mirror/layout.h"
#include "common/raft/storage/member_folder.h"
#include "common/types/error.h"
#include "programs/ballastd/disks/disk_entries.h"
#include "services/master/server.h"
#include "services/shardctl/server.h"

namespace ballast::standalone {
namespace {

absl::StatusOr<std::vector<std::string>> AbsolutePaths(std::vector<std::string> directories) {
  for (std::string& directory : directories) {
    ASSIGN_OR_RETURN(directory, AbsolutePath(directory));
  }
  return directories;
}

// A former directory that cannot be emptied would count as a failed disk for as long as it is mounted.
bool CanBeGivenUp(const mirror::MetadataDirectory& directory) {
  const mirror::Place& place = directory.place;
  return place.use == mirror::Use::kLeaving && !place.holds_copy &&
         access(place.path.c_str(), W_OK) != 0;
}

}  // namespace

absl::StatusOr<MetadataDirectories> ResolveMetadataDirectories(
    FileSystem& fs, const std::vector<std::string>& disks, const std::vector<std::string>& values,
    bool degraded) {
  std::optional<std::vector<std::string>> named;
  if (absl::c_linear_search(values, "none")) {
    if (values.size() > 1) {
      return InvalidArgument(
          "--metadata none excludes directories; use ./none for one of that name");
    }
    named.emplace();
  } else if (!values.empty()) {
    ASSIGN_OR_RETURN(std::vector<std::string> expanded, ExpandDisks(values, IsExistingDisk));
    for (std::string& directory : expanded) {
      if (absl::IsDeadlineExceeded(fs.Exists(directory).status())) continue;  // see DiskProbe::Run
      ASSIGN_OR_RETURN(directory, AbsolutePath(backup::StoreDirectory(directory)));
    }
    named = std::move(expanded);
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> paths, AbsolutePaths(disks));
  ASSIGN_OR_RETURN(
      MetadataDirectories chosen,
      mirror::ChooseMetadataDirectories(fs, paths, named, degraded, /*allows_missing=*/true));
  if (degraded) std::erase_if(chosen, CanBeGivenUp);
  return chosen;
}

std::vector<std::string> WithMetadata(std::vector<std::string> disks,
                                      const MetadataDirectories& metadata) {
  for (const mirror::MetadataDirectory& directory : metadata) {
    if (directory.problem.ok()) disks.push_back(directory.place.path);
  }
  return disks;
}

absl::StatusOr<std::vector<std::string>> ArrangeSecurityDirectories(
    FileSystem& fs, const std::vector<std::string>& disks, const Survey& survey) {
  std::vector<std::string> staying = SecurityDirectories(disks);
  std::vector<std::string> leaving;
  for (const mirror::MetadataDirectory& directory : survey.metadata) {
    if (!directory.problem.ok()) continue;
    const std::string path = JoinPath(directory.place.path, security::kSecurityDirectoryName);
    if (directory.place.use == mirror::Use::kMetadata) {
      staying.push_back(path);
    } else if (fs.Exists(path).value_or(false)) {
      leaving.push_back(path);
    }
  }
  if (leaving.empty()) return staying;
  std::vector<std::string> all = staying;
  all.insert(all.end(), leaving.begin(), leaving.end());
  ASSIGN_OR_RETURN(const auto keys, security::SecurityStore::Open(fs, all));
  bool copied = false;
  for (const std::string& path : staying) copied |= keys->AddDirectory(path).ok();
  if (!copied) return all;
  for (const std::string& path : leaving) {
    // The mirror reports a directory that cannot be written.
    EraseTree(fs, path).IgnoreError();
  }
  return staying;
}

absl::Status ExplainMissingMetadata(const Survey& survey, const absl::Status& failure) {
  if (!mirror::LossOf(failure).has_value()) return absl::OkStatus();
  for (const mirror::MetadataDirectory& directory : survey.metadata) {
    if (directory.problem.ok() || !directory.place.holds_copy) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        *mirror::LossOf(failure), ". Mount or repair ", directory.place.path, " (",
        directory.problem.message(),
        "). If it is lost for good, use 'ballast restore'; on a machine of a cluster, put an empty "
        "directory in its place instead"));
  }
  return absl::OkStatus();
}

void NoteMetadataDirectories(const Survey& survey, const mirror::Mirror& mirror,
                             std::vector<std::string>& notes) {
  if (!mirror.stale_source().empty()) {
    notes.push_back(
        absl::StrCat("started from the stale metadata on ", mirror.stale_source(),
                     ": changes since that disk was out of use may be lost; run 'ballast fsck'"));
  }
  if (survey.metadata.empty()) return;
  for (const mirror::MetadataDirectory& directory : survey.metadata) {
    if (directory.problem.ok()) continue;
    notes.push_back(
        absl::StrCat(directory.place.path, " is not used: ", directory.problem.message()));
  }
  std::vector<std::string> holders;
  for (const mirror::DiskState& disk : mirror.states()) {
    if (disk.role == mirror::Role::kMember) holders.push_back(disk.path);
  }
  absl::c_sort(holders);
  notes.push_back("the metadata is on " + absl::StrJoin(holders, ", "));
}

void ReportStaleCopies(const mirror::Mirror& mirror, NodeStorage& storage) {
  for (const auto& [disk, bytes] : mirror.missing_space()) {
    storage.reports.push_back(
        {.code = v1::Finding::CODE_DISK_INCOMPLETE,
         .text = absl::StrCat(disk,
                              " has no space for a new copy of the metadata beside its stale one"),
         .remedy =
             absl::StrCat("free ", FormatBytes(bytes), " there, or delete ",
                          JoinPath(disk, mirror::kKeptMarker), " to give up the stale copy")});
  }
}

absl::Status FormatMetadata(FileSystem& fs, const std::string& home, const std::string& address,
                            const security::StoredSecurity& joined) {
  const auto describe = [&](auto& options, const char* service, const std::string& own) {
    options.folder = JoinPath(home, service);
    options.join = joined.has_certificate();
    if (options.join) {
      options.node_id = joined.node_id;
      options.shards = joined.shard_count;
    }
    options.voters = {absl::StrCat(options.node_id, "=", own)};
  };
  // The shard controller is last: its folder says that all is there.
  master::Options master;
  describe(master, "master", WithPortOffset(address, kMasterPortOffset));
  master.cluster_id = master.join ? joined.cluster_id : MakeUuid();
  ASSIGN_OR_RETURN(const bool begun, fs.Exists(JoinPath(master.folder, "identity")));
  if (begun) {
    ASSIGN_OR_RETURN(const auto folder, MemberFolder::Open(fs, master.folder, "master"));
    if (master.join && folder->identity().cluster_id != master.cluster_id) {
      return absl::FailedPreconditionError(absl::StrCat(home, " belongs to another cluster"));
    }
    master.cluster_id = folder->identity().cluster_id;
  } else {
    RETURN_IF_ERROR(master::Format(fs, master));
  }
  shardctl::Options shardctl;
  describe(shardctl, "shardctl", address);
  shardctl.cluster_id = master.cluster_id;
  return shardctl::Format(fs, shardctl).status();
}

absl::StatusOr<std::unique_ptr<mirror::Mirror>> OpenMirror(FileSystem& fs, const Survey& survey,
                                                           bool accept_stale) {
  mirror::MirrorOptions options;
  options.accept_stale = accept_stale;
  options.seed = MakeSeed();
  options.metadata = survey.metadata;
  options.witness = survey.host_view.witness;
  options.disks = survey.UsablePaths();
  ASSIGN_OR_RETURN(std::unique_ptr<mirror::Mirror> mirror, mirror::Mirror::Open(fs, options));
  // An older release would write to one copy and leave no trace of that.
  for (const char* service : mirror::kServices) {
    const std::string directory = JoinPath(mirror->root(), service);
    DiskReserve reserve(mirror->file_system(), JoinPath(directory, "log/reserve"));
    RETURN_IF_ERROR(reserve.Spend(
        KiB(16), [&] { return MarkCurrentFormat(mirror->file_system(), directory); }));
  }
  return mirror;
}

absl::StatusOr<std::string> MoveLoneMember(FileSystem& fs, const std::string& folder,
                                           const char* service, const std::string& address) {
  ASSIGN_OR_RETURN(const auto member, MemberFolder::Open(fs, folder, service));
  const MemberIdentity& identity = member->identity();
  const std::string before = identity.address();
  if (address.empty() || address == before || identity.voters.size() > 1) {
    return before;
  }
  RETURN_IF_ERROR(ChangeVoters(fs, folder, identity, {{identity.node, address}}));
  return address;
}

}  // namespace ballast::standalone
