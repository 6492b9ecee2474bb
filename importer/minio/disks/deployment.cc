// SPDX-License-Identifier: Apache-2.0
#include "importer/minio/disks/deployment.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status_macros.h"
#include "common/env/files/file_system.h"
#include "importer/minio/disks/disk_files.h"
#include "importer/minio/disks/stored_key.h"
#include "importer/minio/disks/system_files.h"
#include "importer/minio/disks/version_reader.h"
#include "importer/minio/disks/xl_meta.h"

namespace ballast::s3::importer::minio {
namespace {

constexpr uint64_t kFormatBytesMax = MiB(1);
constexpr uint64_t kSystemObjectBytesMax = MiB(32);

using Pool = std::vector<std::vector<std::string>>;  // as DiskFormat::sets

absl::StatusOr<DiskFormat> ReadDiskFormat(DiskFiles* files, const std::string& path) {
  const FileResult file =
      RunStep(files, {FileStep::kReadAll, absl::StrCat(path, "/", kSystemBucket, "/format.json"),
                      kFormatBytesMax});
  if (absl::IsNotFound(file.status)) return absl::NotFoundError("it has no .minio.sys/format.json");
  RETURN_IF_ERROR(ExplainAccess(file.status));
  return ParseDiskFormat(file.bytes);
}

bool MayBeHealing(DiskFiles* files, const std::string& disk) {
  const std::string tracker = absl::StrCat(disk, "/", kSystemBucket, "/buckets/.healing.bin");
  const FileResult file = RunStep(files, {FileStep::kReadAll, tracker, kSystemObjectBytesMax});
  if (absl::IsNotFound(file.status)) return false;
  PackedReader reader(file.bytes);
  return !IsTrue(FieldOf(reader.Next(), "Finished"));
}

absl::Status AddSets(const Pool& pool, const std::map<std::string, std::string>& paths_by_id,
                     Deployment& deployment) {
  for (const std::vector<std::string>& ids : pool) {
    ErasureSet& set = deployment.sets.emplace_back();
    set.size = ids.size();
    for (const std::string& id : std::set(ids.begin(), ids.end())) {
      if (const auto found = paths_by_id.find(id); found != paths_by_id.end()) {
        set.disks.push_back(found->second);
        set.positions.push_back(std::ranges::find(ids, id) - ids.begin());
        set.healing += MayBeHealing(deployment.files, found->second) ? 1 : 0;
      }
    }
    if (set.disks.size() == set.size) continue;
    const std::string text =
        absl::StrCat("an erasure set has ", set.size, " disks, of which ", set.disks.size(),
                     " were found", set.disks.empty() ? "" : ": ", absl::StrJoin(set.disks, ", "));
    if (2 * set.disks.size() < set.size) {
      return absl::FailedPreconditionError(
          absl::StrCat(text, "; name all disks of MinIO, also those of its other machines"));
    }
    deployment.notes.push_back(text);
  }
  return absl::OkStatus();
}

// A disk's format.json describes only its own pool.
absl::Status CheckPools(size_t found, Deployment& deployment) {
  const absl::StatusOr<std::string> file = ReadSystemObject(deployment, "pool.bin");
  if (absl::IsNotFound(file.status())) return absl::OkStatus();
  if (!IsDiskFault(file.status())) RETURN_IF_ERROR(file.status());
  const absl::StatusOr<size_t> active = file.ok() ? CountActivePools(*file) : file.status();
  if (!active.ok()) {
    deployment.notes.push_back(
        absl::StrCat("MinIO's list of pools cannot be read, so a missing pool would go unnoticed: ",
                     active.status().message()));
  } else if (*active > found) {
    return absl::FailedPreconditionError(absl::StrCat("MinIO has ", *active,
                                                      " pools, but these disks belong to ", found,
                                                      "; name all its disks"));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Deployment> OpenDeployment(const std::vector<std::string>& paths, DiskFiles* files) {
  Deployment deployment;
  deployment.files = files;
  std::map<std::string, std::string> paths_by_id;
  std::set<Pool> pools;
  for (const std::string& path : paths) {
    absl::StatusOr<DiskFormat> format = ReadDiskFormat(files, path);
    const absl::Status& status = format.status();
    if (absl::IsUnimplemented(status)) {
      return absl::FailedPreconditionError(absl::StrCat(path, ": ", status.message()));
    }
    if (IsDiskFault(status)) {
      deployment.notes.push_back(absl::StrCat(path, " is not used: ", status.message()));
      continue;
    }
    RETURN_IF_ERROR(status);
    if (paths_by_id.empty()) deployment.id = format->deployment_id;
    if (format->deployment_id != deployment.id) {
      return absl::FailedPreconditionError(absl::StrCat(
          path, " and ", paths_by_id.begin()->second, " belong to different deployments of MinIO"));
    }
    if (const auto [other, is_new] = paths_by_id.emplace(format->disk_id, path); !is_new) {
      return absl::FailedPreconditionError(absl::StrCat(
          path, " and ", other->second, " are the same disk of MinIO, or copies of it"));
    }
    pools.insert(std::move(format->sets));
  }
  if (pools.empty()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "no disk of MinIO was found", deployment.notes.empty() ? "" : "; " + deployment.notes[0]));
  }
  for (const Pool& pool : pools) RETURN_IF_ERROR(AddSets(pool, paths_by_id, deployment));
  RETURN_IF_ERROR(CheckPools(pools.size(), deployment));
  return deployment;
}

absl::StatusOr<Deployment> OpenSomeDisks(const std::vector<std::string>& paths) {
  std::map<std::vector<std::string>, std::vector<std::string>> paths_by_set;
  for (const std::string& path : paths) {
    const absl::StatusOr<DiskFormat> format = ReadDiskFormat(nullptr, path);
    if (IsDiskFault(format.status())) continue;
    RETURN_IF_ERROR(format.status());
    for (const std::vector<std::string>& ids : format->sets) {
      if (std::ranges::count(ids, format->disk_id) != 0) paths_by_set[ids].push_back(path);
    }
  }
  if (paths_by_set.empty()) return absl::FailedPreconditionError("no disk of MinIO was found");
  Deployment deployment;
  for (const auto& [ids, disks] : paths_by_set)
    deployment.sets.push_back({.size = disks.size(), .disks = disks, .is_partial = true});
  return deployment;
}

absl::StatusOr<std::set<std::string>> ListTopDirectories(const Deployment& deployment) {
  std::set<std::string> names;
  for (const ErasureSet& set : deployment.sets) {
    size_t listed = 0;
    absl::Status fault;
    for (const std::string& disk : set.disks) {
      FileResult top = RunStep(deployment.files, {FileStep::kList, disk});
      if (!IsDiskFault(top.status)) RETURN_IF_ERROR(ExplainAccess(top.status));
      fault.Update(top.status);
      if (!top.status.ok()) continue;
      ++listed;
      names.merge(top.directory.subdirectories);
      // A bucket may be a symbolic link.
      for (const std::string& name : top.directory.files) {
        if (RunStep(deployment.files, {FileStep::kList, JoinPath(disk, name)}).status.ok())
          names.insert(name);
      }
    }
    if (2 * listed < set.size) return fault;
  }
  std::erase_if(names, [](const std::string& name) {
    return absl::StartsWith(name, ".") || name == "lost+found";
  });
  return names;
}

absl::StatusOr<std::string> ReadSystemObject(const Deployment& deployment, const std::string& key) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const StoredKey> stored,
                   LoadKey(deployment, kSystemBucket, key));
  if (stored->versions.empty() || stored->versions.back().record.is_marker) {
    return absl::NotFoundError(absl::StrCat(kSystemBucket, "/", key, " does not exist"));
  }
  absl::StatusOr<std::string> bytes = ReadVersion(stored->versions.back(), kSystemObjectBytesMax);
  RETURN_IF_ERROR(ExplainAccess(bytes.status()));
  return bytes;
}

}  // namespace ballast::s3::importer::minio
