// SPDX-License-Identifier: Apache-2.0
#include "node/disk_entries.h"

#include <sys/stat.h>

#include "common/env/file_system.h"
#include "common/env/private_files.h"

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

bool HasMinioData(const std::string& directory) { return HasEntry(directory, ".minio.sys"); }

void MakeDiskPrivate(const std::string& directory) {
  const auto names = PosixFileSystem().List(directory);
  if (!names.ok() || !IsExistingDisk(directory)) {
    return;  // the store reports failed disks
  }
  bool dedicated = true;
  for (const std::string& name : *names) {
    if (name == "chunkserver" || name == "shardctl" || name == "master" || name == "mirror") {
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
