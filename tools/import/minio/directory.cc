// SPDX-License-Identifier: Apache-2.0
#include "tools/import/minio/directory.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <memory>
#include <system_error>

#include "absl/strings/str_cat.h"

namespace ballast::s3::importer::minio {
namespace {

absl::Status DirectoryError(int error, const std::string& path) {
  const std::string text =
      absl::StrCat("cannot list ", path, ": ", std::generic_category().message(error));
  if (error == ENOENT || error == ENOTDIR) return absl::NotFoundError(text);
  if (error == EACCES || error == EPERM) return absl::PermissionDeniedError(text);
  if (error == EMFILE || error == ENFILE || error == ENOMEM) return absl::UnavailableError(text);
  return absl::DataLossError(text);
}

struct CloseDirectory {
  void operator()(DIR* stream) const { ::closedir(stream); }
};

}  // namespace

absl::StatusOr<Directory> ReadDirectory(const std::string& path) {
  const std::unique_ptr<DIR, CloseDirectory> stream(::opendir(path.c_str()));
  if (stream == nullptr) return DirectoryError(errno, path);
  Directory directory;
  while (true) {
    errno = 0;
    const dirent* entry = ::readdir(stream.get());
    if (entry == nullptr) break;
    const absl::string_view name = entry->d_name;
    if (name == "." || name == "..") continue;
    bool is_directory = entry->d_type == DT_DIR;
    if (entry->d_type == DT_UNKNOWN) {
      struct stat facts = {};
      if (::fstatat(::dirfd(stream.get()), entry->d_name, &facts, AT_SYMLINK_NOFOLLOW) != 0) {
        if (errno == ENOENT) continue;
        break;
      }
      is_directory = S_ISDIR(facts.st_mode);
    }
    (is_directory ? directory.subdirectories : directory.files).emplace(name);
  }
  if (errno != 0) return DirectoryError(errno, path);
  return directory;
}

bool IsDiskFault(const absl::Status& status) {
  return !status.ok() && !absl::IsPermissionDenied(status) && !absl::IsUnavailable(status);
}

absl::Status ExplainAccess(const absl::Status& status) {
  if (!absl::IsPermissionDenied(status)) return status;
  return absl::PermissionDeniedError(absl::StrCat(
      status.message(), "; MinIO's files may belong to another user than this process's (uid ",
      ::geteuid(), "), so run it as their owner"));
}

}  // namespace ballast::s3::importer::minio
