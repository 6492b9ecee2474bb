// SPDX-License-Identifier: Apache-2.0
#include "common/mirror/copy_check.h"

#include <cerrno>
#include <cstring>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/mirror/layout.h"
#include "common/mirror/restore_advice.h"
#include "common/mirror/segment_merge.h"
#include "common/raft/member_folder.h"
#include "common/raft/snapshot_store.h"
#include "common/raft/wal.h"

namespace ballast::mirror {

absl::StatusOr<Finding> InspectDisk(FileSystem& fs, const std::string& disk) {
  Finding finding;
  finding.path = disk;
  absl::StatusOr<StoredRecord> stored = ReadRecord(fs, disk);
  if (absl::IsUnimplemented(stored.status())) return stored.status();
  if (stored.ok()) finding.record = std::move(stored->record);
  for (const char* service : kServices) {
    const auto names = fs.List(JoinPath(disk, service));
    if (absl::IsNotFound(names.status())) continue;
    finding.has_metadata |= !names.ok() || absl::c_linear_search(*names, "log");
    finding.detached |= names.ok() && absl::c_linear_search(*names, kDetachedMarker);
  }
  const std::string master = JoinPath(disk, "master");
  finding.end = ReadLogEnd(fs, master);
  if (!stored.ok() && !fs.Exists(JoinPath(master, kMirroredMarker)).value_or(true)) {
    // Restored from a backup, unless it predates mirroring.
    const absl::StatusOr<MemberIdentity> identity = ReadMemberIdentity(fs, master);
    finding.detached |= identity.ok() && identity->format != kMemberFormatLegacy;
  }
  return finding;
}

absl::Status CheckMember(FileSystem& fs, const std::string& directory) {
  std::set<std::string> verified;
  return CheckMember(fs, directory, verified);
}

absl::Status CheckMember(FileSystem& fs, const std::string& directory,
                         std::set<std::string>& verified) {
  ASSIGN_OR_RETURN(const MemberIdentity identity, ReadMemberIdentity(fs, directory));
  WalReplay replay;
  RETURN_IF_ERROR(Wal::Read(fs, JoinPath(directory, "log/wal"),
                            {.cluster_id = identity.cluster_id, .group = identity.group.value()},
                            &replay));
  const uint64_t needed = replay.log().base_index();
  if (needed == 0) return absl::OkStatus();
  const std::string snapshots = JoinPath(directory, "log/snapshot");
  SnapshotStore store(fs, snapshots, {});
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(snapshots));
  for (const std::string& name : names) {
    if (!absl::StartsWith(name, "manifest-") || absl::EndsWith(name, ".tmp")) continue;
    const auto manifest =
        DecodeManifest(ReadFile(fs, JoinPath(snapshots, name), kManifestBytesMax).value_or(""));
    if (!manifest.ok() || manifest->id.index < needed) continue;
    bool intact = true;
    for (const SnapshotFile& image : manifest->files) {
      if (verified.contains(image.name)) continue;
      const bool matches = store.CheckImage(manifest->id, image).ok();
      if (matches && store::IsTableName(image.name)) verified.insert(image.name);
      intact &= matches;
    }
    if (intact) return absl::OkStatus();
  }
  return absl::DataLossError(absl::StrCat(snapshots, " has no intact snapshot"));
}

bool IsSalvageable(FileSystem& fs, const std::string& directory) {
  const std::string snapshots = JoinPath(directory, "log/snapshot");
  std::set<std::string> tables;
  for (const std::string& name : fs.List(snapshots).value_or(std::vector<std::string>())) {
    if (!absl::StartsWith(name, "manifest-")) continue;
    const auto manifest =
        DecodeManifest(ReadFile(fs, JoinPath(snapshots, name), kManifestBytesMax).value_or(""));
    if (!manifest.ok()) continue;
    for (const SnapshotFile& file : manifest->files) {
      if (store::IsTableName(file.name) &&
          fs.FileSize(JoinPath(snapshots, file.name)).value_or(0) == file.bytes) {
        tables.insert(file.name);
      }
    }
  }
  return CheckMember(fs, directory, tables).ok();
}

bool LacksFiles(FileSystem& fs, const std::string& directory) {
  return !fs.Exists(JoinPath(directory, "identity")).value_or(true) ||
         ListSegments(fs, directory).empty();
}

absl::Status WithRemedy(const absl::Status& status) {
  // Only damage is a reason to restore; a lack of permissions or resources is not.
  if (status.ok() || absl::IsFailedPrecondition(status) || absl::IsPermissionDenied(status) ||
      absl::IsResourceExhausted(status) || absl::IsUnavailable(status) ||
      absl::StrContains(status.message(), std::strerror(EACCES))) {
    return status;
  }
  return MetadataLost(
      absl::StatusCode::kDataLoss,
      absl::StrCat("no disk has an intact copy of the metadata (", status.message(), ")"),
      "; add a disk with another copy, or use 'ballast restore --force'");
}

}  // namespace ballast::mirror
