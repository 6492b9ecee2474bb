// SPDX-License-Identifier: Apache-2.0
#include "node/minio/defaults.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "client/admin/access_keys.h"
#include "common/base/status_macros.h"
#include "common/env/file_system.h"
#include "gateway/s3/model/bucket_name.h"
#include "gateway/s3/model/buckets.h"
#include "node/disks/disk_entries.h"
#include "node/metadata/metadata_directories.h"
#include "node/start/provisioning.h"

namespace ballast::standalone {
namespace {

// By name, whether it has content. The conversion reads MinIO's own disks, whose stores are nested.
std::map<std::string, bool> FindBucketDirectories(const Options& options) {
  const StoreOptions& store = options.store;
  std::vector<std::string> configured = WithMetadata({}, store.metadata);
  configured.insert(configured.end(), {store.backups.directory, options.certificate_directory});
  FileSystem& fs = PosixFileSystem();
  const auto is_content = [](const std::string& name) {
    return !absl::StartsWith(name, ".") && name != "lost+found";
  };
  std::map<std::string, bool> found;
  for (const std::string& disk : store.disks) {
    if (store.host.still_hangs(disk) || HasMinioData(disk)) continue;
    for (const std::string& name : fs.List(disk).value_or(std::vector<std::string>())) {
      const std::string path = JoinPath(disk, name);
      const auto is_below = [&path](const std::string& other) {
        return absl::StartsWith(other + "/", path + "/");
      };
      if (IsStoreEntry(name) || !s3::CheckBucketName(name).ok() ||
          !s3::CheckNewBucketName(name).ok() || store.host.still_hangs(path) ||
          absl::c_any_of(configured, is_below) || IsExistingDisk(path)) {
        continue;
      }
      if (const auto inside = fs.List(path); inside.ok()) {
        found[name] |= absl::c_any_of(*inside, is_content);
      }
    }
  }
  return found;
}

}  // namespace

void ResolveMinioDefaults(const CommandLine::Outcome& parsed, MinioVariables& variables,
                          Options& options) {
  options.directory_buckets = true;
  if (!parsed.given.contains("--cors-origin")) {
    const std::string origins = variables.Take("MINIO_API_CORS_ALLOW_ORIGIN");
    options.s3.cors_origins = {origins.empty() ? "*" : origins};
  }
  constexpr char kStorageClass[] = "MINIO_STORAGE_CLASS_STANDARD";
  const size_t disks =
      options.store.disks.size() * std::max<size_t>(options.conversion.hosts.size(), 1);
  uint32_t parity = 0;
  if (absl::SimpleAtoi(absl::StripPrefix(variables.Peek(kStorageClass), "EC:"), &parity) &&
      parity <= disks / 2) {
    variables.Take(kStorageClass);
    options.store.survived_at_first = parity;
  }
  constexpr char kAuthType[] = "MINIO_PROMETHEUS_AUTH_TYPE";
  const std::string type = absl::AsciiStrToLower(variables.Peek(kAuthType));
  if (!parsed.given.contains("--public-metrics") && (type == "public" || type == "jwt")) {
    variables.Take(kAuthType);
    options.s3.public_metrics = type == "public";
  }
}

absl::Status CreateDirectoryBuckets(client::Client& client, Options& options) {
  if (!options.directory_buckets) return absl::OkStatus();
  const std::map<std::string, bool> directories = FindBucketDirectories(options);
  if (directories.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto keys, client::AccessKeys(client).List());
  const bool first = keys.empty();
  s3::Buckets buckets(client);
  std::vector<std::string> noted;
  for (const auto& [name, has_content] : directories) {
    // A sync tool would copy the empty listing.
    if (first && !has_content) RETURN_IF_ERROR(ProvisionBuckets(client, {name}));
    if (first ? has_content : !has_content && !buckets.HasRecord(name).value_or(true)) {
      noted.push_back(name);
    }
  }
  if (noted.empty()) return absl::OkStatus();
  options.notes.push_back(absl::StrCat(
      first ? "these directories did not become buckets, because their files would not be served: "
            : "directories become buckets only at the first start; use --buckets to create ",
      absl::StrJoin(noted, ", ")));
  return absl::OkStatus();
}

}  // namespace ballast::standalone
