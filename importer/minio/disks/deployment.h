// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "catalog/config/minio_config.h"

namespace ballast::s3::importer::minio {

class DiskFiles;

inline constexpr char kSystemBucket[] = ".minio.sys";

struct ErasureSet {
  size_t size = 0;
  std::vector<std::string> disks;      // those that were found: at least half
  size_t healing = 0;                  // of those: replacements that MinIO has yet to fill
  bool is_partial = false;             // see OpenSomeDisks
  std::vector<size_t> positions = {};  // of `disks` in format.json, unless it is partial
};

// The disks of one MinIO.
struct Deployment {
  std::string id;
  std::vector<ErasureSet> sets;    // of all pools
  std::vector<std::string> notes;  // about disks that are missing or not used
  DiskFiles* files = nullptr;
};

// `paths` may be in any order. `files` outlives the result and all that is loaded from it.
//   FAILED_PRECONDITION   no disk, another format, disks of two deployments, too few disks of a set, or a
//                         missing pool
//   PERMISSION_DENIED, UNAVAILABLE
absl::StatusOr<Deployment> OpenDeployment(const std::vector<std::string>& paths,
                                          DiskFiles* files = nullptr);

// Only the sets of these disks, of which one each suffices. Their versions can be listed, but not read,
// and damage does not show.
absl::StatusOr<Deployment> OpenSomeDisks(const std::vector<std::string>& paths);

// The directories that may be buckets.
absl::StatusOr<std::set<std::string>> ListTopDirectories(const Deployment& deployment);

// The current version of an object below .minio.sys. NOT_FOUND; the errors of ReadVersion.
absl::StatusOr<std::string> ReadSystemObject(const Deployment& deployment, const std::string& key);

// The files below .minio.sys that describe disks, pools and buckets. Pure.

struct DiskFormat {
  std::string deployment_id;
  std::string disk_id;                         // is in one of the sets
  std::vector<std::vector<std::string>> sets;  // the ids of the disks of this disk's pool
};

// Of format.json. UNIMPLEMENTED for another format than `xl` and `xl-single`; DATA_LOSS.
absl::StatusOr<DiskFormat> ParseDiskFormat(absl::string_view file);

// The pools in pool.bin that are not decommissioned. DATA_LOSS.
absl::StatusOr<size_t> CountActivePools(absl::string_view file);

// The documents in .metadata.bin that are not empty, by their S3 subresource or "quota". DATA_LOSS.
using BucketSettings = std::map<std::string, std::string>;
absl::StatusOr<BucketSettings> ParseBucketSettings(absl::string_view file);

// What `mc admin config set` stores below .minio.sys. Pure.

inline constexpr char kServerConfigKey[] = "config/config.json";

struct ServerConfig {
  bool root_access = true;
  config::Settings settings = {};  // normalized
};

// DATA_LOSS.
absl::StatusOr<ServerConfig> ParseServerConfig(absl::string_view file);

// The objects below .minio.sys in which MinIO keeps users, keys, groups and policies. Pure.

inline constexpr char kIdentityPrefix[] = "config/iam/";

enum class IdentityKind {
  kNone,         // such as a temporary session
  kCredentials,  // a user or service account
  kRights,       // a policy, a group, or the policies attached to somebody
};
IdentityKind KindOfIdentityFile(absl::string_view key);

bool IsSealedByKeyService(absl::string_view file);

// Collects them in the form of `mc admin cluster iam export`.
class IdentityFiles {
 public:
  // Requires: its kind is not kNone. DATA_LOSS if it is malformed; it is then not added.
  absl::Status Add(absl::string_view key, absl::string_view file);

  // As ArchiveFiles in admin/minio/iam_archive.h.
  std::map<std::string, std::string> Archive() const;

 private:
  std::map<std::string, std::string> members_;  // of each JSON object, joined by commas
};

}  // namespace ballast::s3::importer::minio
