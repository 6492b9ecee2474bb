// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/membership/cloned_files.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/mirror/layout.h"
#include "common/security/security_directory.h"
#include "importer/backup/added_disks.h"
#include "programs/ballastd/disks/disk_entries.h"
#include "programs/ballastd/hold/hold_files.h"
#include "programs/ballastd/hold/rollback.h"

namespace ballast::standalone {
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
    for (const std::string& name : fs.List(directory).value_or(std::vector<std::string>())) {
      if (!name.starts_with(kCloneKeptPrefix)) continue;
      notes.push_back(absl::StrCat("the files of the node that this one was cloned from are in ",
                                   JoinPath(directory, name),
                                   "; delete that once 'ballast fsck' passes"));
    }
  }
}

}  // namespace ballast::standalone
