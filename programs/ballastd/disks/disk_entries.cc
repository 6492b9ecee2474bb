// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/disks/disk_entries.h"

#include <sys/stat.h>

#include "common/base/status_macros.h"
#include "common/env/files/file_system.h"
#include "common/env/files/private_files.h"
#include "common/mirror/layout.h"
#include "common/security/security_directory.h"
#include "importer/backup/added_disks.h"
#include "importer/backup/install.h"
#include "programs/ballastd/hold/hold_files.h"
#include "programs/ballastd/hold/rollback.h"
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

}  // namespace ballast::standalone
