// SPDX-License-Identifier: Apache-2.0
#include "tools/import/minio/key_removal.h"

#include <unistd.h>

#include <algorithm>
#include <set>
#include <string>

#include "absl/strings/match.h"
#include "common/base/status_macros.h"
#include "common/env/file_system.h"
#include "tools/import/minio/directory.h"

namespace ballast::s3::importer::minio {
namespace {

absl::Status RemoveDataDirectory(const std::string& path) {
  const absl::StatusOr<Directory> listing = ReadDirectory(path);
  if (absl::IsNotFound(listing.status())) return absl::OkStatus();
  RETURN_IF_ERROR(listing.status());
  for (const std::string& name : listing->files) {
    if (absl::StartsWith(name, "part.") || name == "xl.meta.bkp") {
      RETURN_IF_ERROR(PosixFileSystem().Remove(JoinPath(path, name)));
    }
  }
  ::rmdir(path.c_str());  // stays if it has anything else
  return absl::OkStatus();
}

}  // namespace

absl::Status RemoveKey(const StoredKey& stored) {
  FileSystem& fs = PosixFileSystem();
  std::set<std::string> data_directories;
  for (const StoredKey::MetaFile& file : stored.files) {
    if (!file.is_consumed) {
      ASSIGN_OR_RETURN(const std::string bytes,
                       ReadFile(fs, JoinPath(file.copy.directory, kMetaFile), kMetaFileBytesMax));
      if (bytes != file.bytes) return absl::AbortedError("it has changed; is MinIO still running?");
    }
    if (!file.copy.records.ok()) continue;
    for (const Record& record : *file.copy.records) {
      if (record.has_bytes()) data_directories.insert(record.coding.data_directory);
    }
  }
  // The key stays readable until the last of these.
  for (const StoredKey::MetaFile& file : stored.files) {
    if (file.is_consumed) continue;
    RETURN_IF_ERROR(fs.Rename(JoinPath(file.copy.directory, kMetaFile),
                              JoinPath(file.copy.directory, kConsumedMetaFile)));
  }
  for (const std::string& directory : stored.directories) {
    for (const std::string& name : data_directories) {
      RETURN_IF_ERROR(RemoveDataDirectory(JoinPath(directory, name)));
    }
  }
  for (const StoredKey::MetaFile& file : stored.files) {
    RETURN_IF_ERROR(fs.Remove(JoinPath(file.copy.directory, kConsumedMetaFile)));
  }
  for (std::string directory : stored.directories) {
    auto depth = std::count(stored.path.begin(), stored.path.end(), '/') + 1;
    while (depth-- > 0 && ::rmdir(directory.c_str()) == 0) directory = ParentPath(directory);
  }
  return absl::OkStatus();
}

}  // namespace ballast::s3::importer::minio
