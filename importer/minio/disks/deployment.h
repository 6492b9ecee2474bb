// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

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

}  // namespace ballast::s3::importer::minio
