// SPDX-License-Identifier: Apache-2.0
#include "common/env/files/private_files.h"

#include <filesystem>
#include <system_error>

#include "common/base/log.h"
#include "common/base/status_macros.h"

namespace ballast {
namespace {

namespace stdfs = std::filesystem;

constexpr stdfs::perms kSharedAccess = stdfs::perms::group_all | stdfs::perms::others_all;

bool IsShared(const stdfs::file_status& status) {
  return (stdfs::is_directory(status) || stdfs::is_regular_file(status)) &&
         (status.permissions() & kSharedAccess) != stdfs::perms::none;
}

void KeepFirstFailure(const std::error_code& error, std::error_code& failure) {
  // The server is running and may delete files.
  if (!failure && error != std::errc::no_such_file_or_directory) {
    failure = error;
  }
}

void Restrict(const stdfs::path& path, const stdfs::file_status& status, std::error_code& failure) {
  std::error_code error;
  if (stdfs::is_directory(status)) {
    for (stdfs::directory_iterator it(path, error), end; it != end; it.increment(error)) {
      const stdfs::file_status entry = it->symlink_status(error);
      KeepFirstFailure(error, failure);
      if (IsShared(entry)) {
        Restrict(it->path(), entry, failure);
      }
    }
    KeepFirstFailure(error, failure);
  }
  if (IsShared(status)) {
    stdfs::permissions(path, kSharedAccess, stdfs::perm_options::remove, error);
    KeepFirstFailure(error, failure);
  }
}

}  // namespace

void MakeTreePrivate(const std::string& path) {
  std::error_code missing;
  std::error_code failure;
  Restrict(path, stdfs::status(path, missing), failure);
  if (failure) {
    LogWarning("files.not_private", {{"path", path}, {"error", failure.message()}});
  }
}

absl::Status ReplaceDirectory(FileSystem& fs, const std::string& next, const std::string& target,
                              const std::string& former) {
  ASSIGN_OR_RETURN(const bool pending, fs.Exists(next));
  if (pending) {
    ASSIGN_OR_RETURN(const bool occupied, fs.Exists(target));
    if (occupied) RETURN_IF_ERROR(fs.Rename(target, former));
    RETURN_IF_ERROR(fs.SyncDir(ParentPath(former)));
    RETURN_IF_ERROR(fs.Rename(next, target));
  }
  RETURN_IF_ERROR(fs.SyncDir(ParentPath(target)));
  return fs.SyncDir(ParentPath(next));
}

absl::Status RemoveTree(FileSystem& fs, const std::string& path) {
  absl::Status removed = fs.Remove(path);
  if (removed.ok() || absl::IsNotFound(removed)) return absl::OkStatus();
  const auto names = fs.List(path);
  // A read-only file system refuses to remove even what does not exist.
  if (absl::IsNotFound(names.status())) return absl::OkStatus();
  if (!names.ok()) return removed;
  for (const std::string& name : *names) RETURN_IF_ERROR(RemoveTree(fs, JoinPath(path, name)));
  RETURN_IF_ERROR(fs.SyncDir(path));
  return fs.Remove(path);
}

}  // namespace ballast
