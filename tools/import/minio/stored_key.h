// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "tools/import/minio/deployment.h"
#include "tools/import/minio/quorum.h"

namespace ballast::s3::importer::minio {

inline constexpr char kMetaFile[] = "xl.meta";
// What xl.meta is renamed to before a key's files are deleted.
inline constexpr char kConsumedMetaFile[] = "xl.meta.consumed";

// What all disks have in the directory of one key.
struct StoredKey {
  struct MetaFile {
    bool is_consumed = false;
    std::string bytes;
    DiskCopy copy;  // refers to `bytes`
  };

  std::string key;
  std::string path;               // below the bucket
  std::vector<Version> versions;  // oldest first; they refer to `files`
  bool has_stale_versions = false;
  // Its deletion has begun on all disks. It then has no versions.
  bool is_consumed = false;
  std::vector<std::string> notes;  // about files that are not part of a version
  std::list<MetaFile> files;
  std::vector<std::string> directories;  // on each disk that has it
  DiskFiles* disks = nullptr;
  std::string bucket = {};
};

using SetIndexes = absl::InlinedVector<uint32_t, 4>;  // into Deployment::sets
SetIndexes AllSets(const Deployment& deployment);

struct KeyDirectory {
  std::shared_ptr<const StoredKey> stored;
  std::map<std::string, SetIndexes> children;  // by name, without data directories
};

// Reads BUCKET/PATH on the disks of `sets`. The faults of disks become problems of versions.
// PERMISSION_DENIED, UNAVAILABLE. Thread-safe.
absl::StatusOr<KeyDirectory> LoadDirectory(const Deployment& deployment, const SetIndexes& sets,
                                           const std::string& bucket, const std::string& path);

// The same for a key, on all disks.
absl::StatusOr<std::shared_ptr<const StoredKey>> LoadKey(const Deployment& deployment,
                                                         const std::string& bucket,
                                                         const std::string& key);

std::string KeyOfPath(absl::string_view path);

}  // namespace ballast::s3::importer::minio
