// SPDX-License-Identifier: Apache-2.0
#include "common/env/directory_replacement.h"

#include "common/base/status_macros.h"

namespace ballast {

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
