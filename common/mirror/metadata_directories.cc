// SPDX-License-Identifier: Apache-2.0
#include "common/mirror/metadata_directories.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/mirror/layout.h"
#include "common/types/error.h"

namespace ballast::mirror {
namespace {

// Its history is empty if there is none.
Record RecordOn(FileSystem& fs, const std::string& directory) {
  return ReadRecord(fs, directory).value_or(StoredRecord()).record;
}

// Keeps `newest` unless a directory has the record of a later epoch of the same history.
void Advance(FileSystem& fs, const std::vector<std::string>& directories, Record& newest) {
  for (const std::string& directory : directories) {
    Record found = RecordOn(fs, directory);
    const Epoch* const before = found.Find(newest.epoch);
    if (newest.history.empty() || (before != nullptr && before < found.Find(found.epoch))) {
      newest = std::move(found);
    }
  }
}

std::vector<std::string> ListedDirectories(const Record& record) {
  std::vector<std::string> paths;
  for (const Place& place : record.places) {
    if (place.use != Use::kData) paths.push_back(place.path);
  }
  return paths;
}

absl::Status CheckNames(const std::vector<std::string>& named) {
  if (named.size() > kMetadataDirectoriesMax) {
    return InvalidArgument(
        absl::StrCat("--metadata: at most ", kMetadataDirectoriesMax, " directories"));
  }
  for (const std::string& path : named) {
    if (absl::c_count(named, path) > 1) return InvalidArgument(path + " is given twice");
  }
  return absl::OkStatus();
}

bool SharesHistory(const Record& one, const Record& other) {
  return absl::c_any_of(one.history,
                        [&](const Epoch& epoch) { return other.Find(epoch.id) != nullptr; });
}

bool ListsAny(const Record& record, const std::vector<std::string>& disks) {
  return absl::c_any_of(
      record.places, [&](const Place& place) { return absl::c_linear_search(disks, place.path); });
}

// A data disk of the store that `disks` are a copy of; empty if they are its own, or have only moved.
std::string FindOriginal(FileSystem& fs, const std::vector<std::string>& disks,
                         const Record& record) {
  if (ListsAny(record, disks)) return "";
  for (const Place& place : record.places) {
    if (place.use == Use::kData && SharesHistory(RecordOn(fs, place.path), record)) {
      return place.path;
    }
  }
  return "";
}

// Without a record on the data disks, only their paths connect them with a metadata directory.
absl::Status CheckDisksAreListed(const std::vector<std::string>& disks, const Record& record) {
  if (record.history.empty() || ListsAny(record, disks)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "--metadata names a directory of a different store, none of whose disks is given; use an "
      "empty directory, or --degraded if all those disks are lost");
}

std::vector<Place> PlanPlaces(FileSystem& fs, const Record& record,
                              const std::optional<std::vector<std::string>>& named) {
  std::vector<Place> places;
  for (Place place : record.places) {
    if (place.use == Use::kData) continue;
    if (named.has_value()) {
      place.use = absl::c_linear_search(*named, place.path) ? Use::kMetadata : Use::kLeaving;
    }
    places.push_back(std::move(place));
  }
  ptrdiff_t moved = 0;
  for (const std::string& path : named.value_or(std::vector<std::string>())) {
    if (record.UseOf(path) != Use::kData) continue;
    places.push_back({.path = path, .mount = "", .holds_copy = false, .use = Use::kMetadata});
    const Record found = RecordOn(fs, path);
    if (found.holds_copy && found.Find(record.epoch) != nullptr) ++moved;
  }
  // A current copy at a new path was moved or copied there. What is at the old path is left alone.
  const auto was_left = [](const Place& one) { return one.use == Use::kLeaving && one.holds_copy; };
  if (moved >= absl::c_count_if(places, was_left)) std::erase_if(places, was_left);
  return places;
}

// Whether the start may go on although the directory has a problem.
absl::Status CheckTolerable(const MetadataDirectory& directory, bool degraded) {
  const Place& place = directory.place;
  const bool stays = place.use == Use::kMetadata;
  if (directory.is_new() || (stays && absl::IsFailedPrecondition(directory.problem))) {
    return absl::FailedPreconditionError(
        absl::StrCat(place.path, " cannot be a metadata directory: ", directory.problem.message()));
  }
  if (degraded || !(stays ? absl::IsNotFound(directory.problem) : place.holds_copy)) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(absl::StrCat(
      place.path, " was a metadata directory of this store and is missing (",
      directory.problem.message(), "): mount it, or use --degraded to start without it"));
}

}  // namespace

absl::Status CheckMetadataDirectory(FileSystem& fs, const Place& place, const Record& record) {
  const absl::StatusOr<std::vector<std::string>> names = fs.List(place.path);
  if (absl::IsNotFound(names.status())) return absl::NotFoundError("it does not exist");
  RETURN_IF_ERROR(names.status());
  const auto has = [&](const char* name) { return absl::c_linear_search(*names, name); };
  if (has("chunkserver")) return absl::FailedPreconditionError("it is a data disk");
  const Record found = RecordOn(fs, place.path);
  if (SharesHistory(found, record)) return absl::OkStatus();
  const bool used = has(kRecordName) || absl::c_any_of(kServices, has);
  // At a known place, the mirror judges metadata whose record is damaged.
  if (!found.history.empty() || (used && place.mount.empty())) {
    return absl::FailedPreconditionError(
        "it belongs to a different store or machine, or to this one before its metadata was "
        "replaced; use an empty directory");
  }
  if (!used && MountPointOf(fs, place.path).size() < place.mount.size()) {
    return absl::NotFoundError(absl::StrCat("nothing is mounted on ", place.mount));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<MetadataDirectory>> ChooseMetadataDirectories(
    FileSystem& fs, const std::vector<std::string>& disks,
    const std::optional<std::vector<std::string>>& named, bool degraded, bool allows_missing) {
  Record newest;
  Advance(fs, disks, newest);
  const std::string original = FindOriginal(fs, disks, newest);
  if (named.has_value()) {
    RETURN_IF_ERROR(CheckNames(*named));
    const bool disks_have_record = !newest.history.empty();
    Advance(fs, *named, newest);
    if (!disks_have_record && !degraded) RETURN_IF_ERROR(CheckDisksAreListed(disks, newest));
  }
  if (!original.empty() && !ListedDirectories(newest).empty()) {
    if (!named.has_value()) {
      return absl::FailedPreconditionError(
          absl::StrCat("these disks are a copy of the store on ", original,
                       "; name the copy's metadata directories with --metadata"));
    }
    // The other directories are the original's, and must be neither read nor emptied.
    std::erase_if(newest.places, [&](const Place& place) {
      return place.use != Use::kData && !absl::c_linear_search(*named, place.path);
    });
  }
  Advance(fs, ListedDirectories(newest), newest);

  std::vector<MetadataDirectory> chosen;
  for (const Place& place : PlanPlaces(fs, newest, named)) {
    const bool stays = place.use == Use::kMetadata;
    if (absl::c_linear_search(disks, place.path)) {
      if (!stays) continue;  // it becomes a data disk
      return InvalidArgument(
          absl::StrCat(place.path, " cannot be both a data disk and a metadata directory"));
    }
    MetadataDirectory directory{place, CheckMetadataDirectory(fs, place, newest)};
    if (directory.is_new() && absl::IsNotFound(directory.problem)) {
      directory.problem = absl::OkStatus();  // the caller creates it
    }
    const bool optional = degraded || (stays && allows_missing);
    if (!directory.problem.ok()) RETURN_IF_ERROR(CheckTolerable(directory, optional));
    if (stays || directory.problem.ok()) chosen.push_back(std::move(directory));
  }
  return chosen;
}

}  // namespace ballast::mirror
