// SPDX-License-Identifier: Apache-2.0
// The directories that hold metadata and have no chunk server.
#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "node/disks/disk_access.h"
#include "node/disks/disk_entries.h"
#include "node/disks/disk_keeper.h"

namespace ballast::standalone {

NodeStorage DiskKeeper::DescribeAll() const {
  NodeStorage storage = Describe();
  // `ballast disk remove` waits until these are gone from the list.
  for (const SurveyedDisk& removed : ListUnerasedDisks()) {
    const auto is_listed = [&](const NodeDisk& disk) { return disk.path == removed.path; };
    if (absl::c_none_of(storage.disks, is_listed)) storage.disks.emplace_back().path = removed.path;
  }
  const std::vector<mirror::DiskState> copies = mirror_.states();
  const std::vector<mirror::Place> places = mirror_.places();
  uint32_t staying = 0;
  absl::ReaderMutexLock lock(&mu_);
  for (const mirror::MetadataDirectory& directory : survey_.metadata) {
    const std::string& path = directory.place.path;
    const auto is_listed = [&](const mirror::Place& place) {
      return place.path == path && place.use != mirror::Use::kData;
    };
    if (absl::c_none_of(places, is_listed)) continue;  // it has been emptied
    if (directory.place.use == mirror::Use::kMetadata) ++staying;
    NodeDisk& disk = storage.disks.emplace_back();
    disk.path = path;
    if (const auto it = metadata_devices_.find(path); it != metadata_devices_.end()) {
      disk.device = it->second;
    }
    absl::Status problem = directory.problem;
    for (const mirror::DiskState& copy : copies) {
      if (copy.path == path) DescribeCopy(copy, disk, problem);
    }
    disk.problem = std::string(problem.message());
  }
  if (staying > 0)
    storage.metadata_copies_wanted = std::min(storage.metadata_copies_wanted, staying);
  for (NodeDisk& disk : storage.disks) survivors_.Describe(disk);
  return storage;
}

absl::StatusOr<v1::AddDiskResponse> DiskKeeper::ReplaceMetadataDirectory(
    const mirror::Place& place) {
  const std::string& path = place.path;
  const auto about = [&path](const absl::Status& status) {
    if (status.ok()) return status;
    return absl::FailedPreconditionError(
        absl::StrCat("the metadata directory ", path, " cannot be used: ", status.message()));
  };
  const auto is_in_use = [&path](const NodeDisk& disk) {
    return disk.path == path && disk.problem.empty();
  };
  v1::AddDiskResponse response;
  response.set_path(path);
  response.set_named(true);
  response.set_outcome(!IsExistingDisk(path) ? v1::AddDiskResponse::OUTCOME_REPLACED
                       : absl::c_any_of(DescribeAll().disks, is_in_use)
                           ? v1::AddDiskResponse::OUTCOME_UNCHANGED
                           : v1::AddDiskResponse::OUTCOME_RETURNED);
  const std::string keys = SecurityDirectories({path}).front();
  RETURN_IF_ERROR(CheckNotForeign(path));
  RETURN_IF_ERROR(CheckMayWrite(path));
  RETURN_IF_ERROR(about(mirror_.CheckPlace(place)));
  RETURN_IF_ERROR(security_.CheckDirectoryIsFree(keys));
  RETURN_IF_ERROR(about(mirror_.AddDisk(path)));
  const uint64_t device = fs_.Space(path).value_or(SpaceInfo()).device;
  {
    absl::MutexLock lock(&mu_);
    metadata_devices_[path] = device;
    for (mirror::MetadataDirectory& directory : survey_.metadata) {
      if (directory.place.path == path) directory.problem = absl::OkStatus();
    }
  }
  RefreshSurvivors(SurvivorState::Scope::kAll);
  MakeDiskPrivate(path);
  if (response.outcome() != v1::AddDiskResponse::OUTCOME_UNCHANGED) {
    LogWarning("ballastd.disk_added", {{"disk", path}});
  }
  return response;
}

}  // namespace ballast::standalone
