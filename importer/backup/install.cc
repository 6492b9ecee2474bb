// SPDX-License-Identifier: Apache-2.0
#include "importer/backup/install.h"

#include <filesystem>
#include <system_error>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/env/files/private_files.h"
#include "services/chunkserver/store/server_identity.h"

namespace ballast::backup {
namespace {

constexpr char kStagingLock[] = "lock";

// In name order, which puts "shardctl" last.
absl::StatusOr<std::vector<std::string>> ListStaged(FileSystem& fs, const std::string& staging) {
  ASSIGN_OR_RETURN(std::vector<std::string> names, fs.List(staging));
  std::erase(names, kStagingLock);
  return names;
}

absl::Status MoveEntries(FileSystem& fs, const std::vector<std::string>& names,
                         const std::string& from, const std::string& to) {
  for (const std::string& name : names) {
    const std::string source = JoinPath(from, name);
    const std::string target = JoinPath(to, name);
    if (ParentPath(target) != to) {
      RETURN_IF_ERROR(fs.CreateDir(ParentPath(target)));
      RETURN_IF_ERROR(fs.SyncDir(to));
    }
    RETURN_IF_ERROR(fs.RenameExclusive(source, target));
    RETURN_IF_ERROR(fs.SyncDir(ParentPath(target)));
    RETURN_IF_ERROR(fs.SyncDir(ParentPath(source)));
  }
  return absl::OkStatus();
}

absl::Status SetMarker(FileSystem& fs, const std::string& disk, bool present) {
  const std::string path = JoinPath(disk, kRestoreMarker);
  RETURN_IF_ERROR(present ? fs.Open(path, OpenMode::kCreate).status() : fs.Remove(path));
  return fs.SyncDir(disk);
}

absl::StatusOr<std::vector<std::string>> SwitchOver(FileSystem& fs, const std::vector<Disk>& disks,
                                                    const std::string& home,
                                                    const std::string& staging) {
  RETURN_IF_ERROR(SetMarker(fs, home, true));
  for (const Disk& disk : disks) {
    if (disk.path != home) RETURN_IF_ERROR(SetMarker(fs, disk.path, true));
  }
  std::vector<std::string> kept;
  for (const Disk& disk : disks) {
    if (disk.replaced.empty()) continue;
    ASSIGN_OR_RETURN(kept.emplace_back(), MoveAside(fs, disk.path, disk.replaced,
                                                    "metadata.before-restore-", disk.interrupted));
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> staged, ListStaged(fs, staging));
  RETURN_IF_ERROR(MoveEntries(fs, staged, staging, home));
  for (const Disk& disk : disks) {
    if (disk.path != home) RETURN_IF_ERROR(SetMarker(fs, disk.path, false));
  }
  RETURN_IF_ERROR(SetMarker(fs, home, false));
  return kept;
}

bool HasNamedEntry(const std::string& directory, const char* name) {
  std::error_code error;
  return exists(std::filesystem::symlink_status(JoinPath(directory, name), error));
}

// A bucket is never a file. In MinIO's oldest format an object is one, so its content decides.
bool HasStoreAtTop(const std::string& disk) {
  std::error_code error;
  return std::filesystem::is_regular_file(JoinPath(disk, "mirror"), error) ||
         !chunkserver::ServerIdentity::Peek(PosixFileSystem(), JoinPath(disk, "chunkserver"))
              .server_id.empty();
}

}  // namespace

absl::StatusOr<std::vector<std::string>> InstallMetadata(
    FileSystem& fs, const std::vector<Disk>& disks, const std::string& home,
    absl::FunctionRef<absl::Status(const std::string& staging)> build) {
  const std::string staging = JoinPath(home, "restore.tmp");
  RETURN_IF_ERROR(fs.CreateDir(staging));
  RETURN_IF_ERROR(fs.SyncDir(home));
  ASSIGN_OR_RETURN(const auto lock, fs.Lock(JoinPath(staging, kStagingLock)));
  const absl::Cleanup remove = [&] { RemoveTree(fs, staging).IgnoreError(); };
  ASSIGN_OR_RETURN(const std::vector<std::string> leftovers, ListStaged(fs, staging));
  for (const std::string& name : leftovers) {
    RETURN_IF_ERROR(RemoveTree(fs, JoinPath(staging, name)));
  }
  RETURN_IF_ERROR(build(staging));
  auto kept = SwitchOver(fs, disks, home, staging);
  if (kept.ok()) return kept;
  return absl::Status(
      kept.status().code(),
      absl::StrCat(kept.status().message(),
                   "; the restore is incomplete: fix or omit that disk and run it again"));
}

absl::StatusOr<std::string> MoveAside(FileSystem& fs, const std::string& disk,
                                      const std::vector<std::string>& names,
                                      const std::string& prefix, bool resumes) {
  const auto numbered = [&](int n) { return JoinPath(disk, absl::StrCat(prefix, n)); };
  int latest = 0;
  for (;; ++latest) {
    ASSIGN_OR_RETURN(const bool exists, fs.Exists(numbered(latest + 1)));
    if (!exists) break;
  }
  bool resume = resumes && latest > 0;
  for (const std::string& name : names) {
    ASSIGN_OR_RETURN(const bool taken, fs.Exists(JoinPath(numbered(latest), name)));
    resume = resume && !taken;
  }
  std::string aside = numbered(resume ? latest : latest + 1);
  RETURN_IF_ERROR(fs.CreateDir(aside));
  RETURN_IF_ERROR(fs.SyncDir(disk));
  RETURN_IF_ERROR(MoveEntries(fs, names, disk, aside));
  return aside;
}

bool HasMinioData(const std::string& disk) { return HasNamedEntry(disk, kMinioSystemName); }

std::string StoreDirectory(const std::string& disk) {
  if (disk.empty()) return disk;
  const bool nested = HasNamedEntry(disk, kNestedStoreName) || HasMinioData(disk);
  return nested && !HasStoreAtTop(disk) ? JoinPath(disk, kNestedStoreName) : disk;
}

std::string EnclosingDisk(const std::string& directory) {
  return absl::EndsWith(directory, absl::StrCat("/", kNestedStoreName)) ? ParentPath(directory)
                                                                        : "";
}

}  // namespace ballast::backup
