// SPDX-License-Identifier: Apache-2.0
#include "tools/backup/store_directory.h"

#include <filesystem>
#include <string>
#include <system_error>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/env/file_system.h"
#include "services/chunkserver/store/server_identity.h"

namespace ballast::backup {
namespace {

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
