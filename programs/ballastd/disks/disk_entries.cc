// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/disks/disk_entries.h"

#include <sys/stat.h>

#include <cerrno>

#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/files/private_files.h"
#include "common/mirror/layout.h"
#include "common/security/security_directory.h"
#include "importer/backup/added_disks.h"
#include "programs/ballastd/hold/hold_files.h"
#include "programs/ballastd/metadata/backup_keeper.h"

namespace ballast::standalone {
namespace {

bool HasEntry(const std::string& directory, const char* name) {
  struct stat info = {};
  return lstat(JoinPath(directory, name).c_str(), &info) == 0;
}

// Other programs depend on these even while they are empty.
bool IsSharedBySystem(const struct stat& directory) {
  for (const char* path : {"/tmp", "/var/tmp", "/dev/shm", "/run/lock"}) {
    struct stat shared = {};
    if (stat(path, &shared) == 0 && shared.st_dev == directory.st_dev &&
        shared.st_ino == directory.st_ino) {
      return true;
    }
  }
  return false;
}

absl::Status OverwriteWithZeros(FileSystem& fs, const std::string& path, uint64_t bytes) {
  ASSIGN_OR_RETURN(const auto file, fs.Open(path, OpenMode::kReadWrite));
  const std::string zeros(std::min<uint64_t>(bytes, MiB(1)), '\0');
  for (uint64_t offset = 0; offset < bytes; offset += zeros.size()) {
    RETURN_IF_ERROR(file->WriteAt(offset, absl::string_view(zeros).substr(0, bytes - offset)));
  }
  return file->Sync();
}

absl::Status EraseEarlierKeys(FileSystem& fs, const std::string& disk) {
  absl::Status status = EraseTree(fs, JoinPath(disk, kBackupDirectoryName));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(disk));
  for (const std::string& name : names) {
    if (!name.starts_with("metadata.before-") && name != hold::kAfterHoldName) continue;
    status.Update(EraseTree(fs, JoinPath(disk, JoinPath(name, security::kSecurityDirectoryName))));
  }
  return status;
}

constexpr char kRemovalRecordName[] = "removed.pem";
constexpr uint64_t kRemovalRecordBytesMax = 64 << 10;

// Erases the sealing keys and the backups. The credentials stay, which the cluster has revoked and by
// which a later start knows that.
absl::Status EraseKeysOfRemovedNode(FileSystem& fs, const std::string& disk) {
  absl::Status status = EraseEarlierKeys(fs, disk);
  const std::string directory = JoinPath(disk, security::kSecurityDirectoryName);
  for (const std::string& name : ListOrNone(fs, directory)) {
    if (name.starts_with("sealing")) status.Update(EraseTree(fs, JoinPath(directory, name)));
  }
  return status;
}

void LogCompleteRemoval() {
  LogWarning("ballastd.removal_complete",
             {{"what", "the data of this machine has moved to the others"}});
}

}  // namespace

bool IsExistingDisk(const std::string& directory) {
  return HasEntry(directory, "chunkserver") || HasEntry(directory, "shardctl") ||
         HasEntry(directory, "mirror");
}

bool HasMetadata(const std::string& directory) {
  return HasEntry(directory, "shardctl/identity") || HasEntry(directory, kResetRequestName) ||
         HasEntry(directory, "mirror");
}

std::vector<std::string> SecurityDirectories(const std::vector<std::string>& disks) {
  std::vector<std::string> directories;
  directories.reserve(disks.size());
  for (const std::string& disk : disks) {
    directories.push_back(JoinPath(disk, security::kSecurityDirectoryName));
  }
  return directories;
}

absl::StatusOr<std::vector<std::string>> DiscardMembership(FileSystem& fs,
                                                           const std::vector<std::string>& disks) {
  std::vector<std::string> kept;
  for (const std::string& disk : disks) {
    std::vector<std::string> names;
    for (const char* name :
         {"mirror", "shardctl", "master", mirror::kNextMasterName, mirror::kFormerMasterName}) {
      if (HasEntry(disk, name)) names.emplace_back(name);
    }
    if (names.empty()) continue;
    ASSIGN_OR_RETURN(kept.emplace_back(),
                     backup::MoveAside(fs, disk, names, "metadata.before-join-", /*resumes=*/true));
  }
  for (const char* name : {"cert.pem", "key.pem", "next-key.pem", "state"}) {
    for (const std::string& directory : SecurityDirectories(disks)) {
      if (!HasEntry(directory, name)) continue;
      RETURN_IF_ERROR(fs.Remove(JoinPath(directory, name)));
      RETURN_IF_ERROR(fs.SyncDir(directory));
    }
  }
  return kept;
}

bool IsStoreEntry(const std::string& name) {
  return name == "chunkserver" || name == "shardctl" || name == "master" || name == "mirror" ||
         name == backup::kAddedDisksName || name == kBackupDirectoryName ||
         name == hold::kHoldsName || name == hold::kAfterHoldName ||
         name == security::kSecurityDirectoryName || name == mirror::kNextMasterName ||
         name == mirror::kFormerMasterName || name == kDamagedMetadataName ||
         name.starts_with("metadata.before-");
}

void MakeDiskPrivate(const std::string& directory) {
  const auto names = PosixFileSystem().List(directory);
  if (!names.ok() || !IsExistingDisk(directory)) {
    return;  // the store reports failed disks
  }
  bool dedicated = true;
  for (const std::string& name : *names) {
    if (IsStoreEntry(name)) {
      MakeTreePrivate(JoinPath(directory, name));
    } else if (name != "lost+found") {
      dedicated = false;
    }
  }
  struct stat info = {};
  if (dedicated && stat(directory.c_str(), &info) == 0 && !IsSharedBySystem(info)) {
    // Fails on another user's mount point; its contents are private all the same.
    (void)chmod(directory.c_str(), info.st_mode & S_IRWXU);
  }
}

absl::Status EraseTree(FileSystem& fs, const std::string& path) {
  struct stat info = {};
  if (lstat(path.c_str(), &info) != 0) {
    return errno == ENOENT || errno == ENOTDIR ? absl::OkStatus()
                                               : absl::ErrnoToStatus(errno, path);
  }
  if (S_ISDIR(info.st_mode)) {
    ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(path));
    absl::Status status;
    for (const std::string& name : names) status.Update(EraseTree(fs, JoinPath(path, name)));
    RETURN_IF_ERROR(status);
  } else if (S_ISREG(info.st_mode) && info.st_nlink == 1) {
    // A full file system that copies on write has no room for the zeros.
    const absl::Status status = OverwriteWithZeros(fs, path, static_cast<uint64_t>(info.st_size));
    if (!absl::IsResourceExhausted(status)) RETURN_IF_ERROR(status);
  }
  RETURN_IF_ERROR(fs.Remove(path));
  return fs.SyncDir(ParentPath(path));
}

absl::Status EraseKeysAndBackups(FileSystem& fs, const std::string& disk) {
  absl::Status status = EraseTree(fs, JoinPath(disk, security::kSecurityDirectoryName));
  status.Update(EraseEarlierKeys(fs, disk));
  return status;
}

void RecordCompleteRemoval(FileSystem& fs, const std::vector<std::string>& disks) {
  LogCompleteRemoval();
  for (const std::string& directory : SecurityDirectories(disks)) {
    const auto certificate = ReadFile(fs, JoinPath(directory, "cert.pem"), kRemovalRecordBytesMax);
    if (!certificate.ok()) continue;
    // Without the record, the disks count as still needed.
    WriteFileAtomically(fs, JoinPath(directory, kRemovalRecordName), *certificate).IgnoreError();
  }
}

void EraseKeysAfterRemoval(FileSystem& fs, const std::vector<std::string>& disks) {
  for (const std::string& disk : disks) {
    const absl::Status erased = EraseKeysOfRemovedNode(fs, disk);
    if (!erased.ok())
      LogWarning("ballastd.keys_not_erased", {{"disk", disk}, {"error", erased.message()}});
  }
}

void LogIfRemovalIsComplete(FileSystem& fs, const std::vector<std::string>& disks,
                            const std::string& certificate) {
  for (const std::string& directory : SecurityDirectories(disks)) {
    const auto record =
        ReadFile(fs, JoinPath(directory, kRemovalRecordName), kRemovalRecordBytesMax);
    if (record.ok() && *record == certificate) return LogCompleteRemoval();
  }
}

}  // namespace ballast::standalone
