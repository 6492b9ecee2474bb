// SPDX-License-Identifier: Apache-2.0
#include "common/env/private_files.h"

#include <filesystem>
#include <system_error>

#include "common/base/log.h"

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

}  // namespace ballast
