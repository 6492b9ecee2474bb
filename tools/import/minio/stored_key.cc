// SPDX-License-Identifier: Apache-2.0
#include "tools/import/minio/stored_key.h"

#include <algorithm>
#include <numeric>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/env/file_system.h"
#include "tools/import/minio/directory.h"
#include "tools/import/minio/disk_files.h"

namespace ballast::s3::importer::minio {
namespace {

constexpr char kFinalSlash[] = "__XLDIR__";

// A copy of an object onto itself overwrites EcIndex with the disk's position, and moves no shard.
void AssignShards(size_t position, DiskCopy& copy) {
  if (!copy.records.ok()) return;
  for (Record& record : *copy.records) {
    if (record.shard == position && position < record.shards_by_position.size())
      record.shard = record.shards_by_position[position];
  }
}

class DirectoryLoader {
 public:
  DirectoryLoader(DiskFiles* files, const std::string& bucket, const std::string& path)
      : relative_(absl::StrCat(bucket, "/", path)) {
    stored_->disks = files;
    stored_->bucket = bucket;
    stored_->path = path;
    stored_->key = KeyOfPath(path);
  }

  absl::Status LoadSet(const ErasureSet& set, uint32_t set_index) {
    std::vector<const DiskCopy*> copies;
    std::set<std::string> children;
    absl::Status fault;
    size_t listed = 0;
    std::vector<FileStep> steps;
    for (const std::string& disk : set.disks) {
      const std::string directory = JoinPath(disk, relative_);
      steps.push_back({FileStep::kList, directory});
      steps.push_back({FileStep::kReadAll, JoinPath(directory, kMetaFile), kMetaFileBytesMax});
    }
    std::vector<FileResult> results = RunSteps(stored_->disks, steps);
    for (size_t i = 0; i < steps.size(); i += 2) {
      const std::string& directory = steps[i].path;
      FileResult& listing = results[i];
      if (listing.status.ok() || absl::IsNotFound(listing.status)) {
        ++listed;
      } else if (IsDiskFault(listing.status)) {
        fault = listing.status;
      } else {
        return listing.status;
      }
      if (!listing.status.ok()) continue;
      stored_->directories.push_back(directory);
      children.insert(listing.directory.subdirectories.begin(),
                      listing.directory.subdirectories.end());
      ASSIGN_OR_RETURN(DiskCopy* const copy, LoadCopy(directory, std::move(listing.directory),
                                                      std::move(results[i + 1])));
      if (copy == nullptr) continue;
      if (!set.positions.empty()) AssignShards(set.positions[i / 2], *copy);
      copies.push_back(copy);
    }
    for (const DiskCopy* copy : copies) {
      if (!copy->records.ok()) continue;
      for (const Record& record : *copy->records) children.erase(record.coding.data_directory);
    }
    for (const std::string& name : children) children_[name].push_back(set_index);
    const size_t absent = listed - copies.size();
    Versions found = set.is_partial
                         ? ResolvePartialSet(copies)
                         : ResolveSet(copies, set.size, absent - std::min(absent, set.healing));
    // Without its settings a bucket may be less protected, so their readers decide.
    if (stored_->bucket != kSystemBucket &&
        std::ranges::any_of(found.versions, &Version::is_dangling) && AllHaveBucket(set)) {
      DropDangling(found);
    }
    if (2 * listed < set.size) found.versions.push_back({{}, {}, fault});
    MergeVersions(std::move(found), versions_);
    return absl::OkStatus();
  }

  KeyDirectory Finish() && {
    StoredKey& stored = *stored_;
    stored.is_consumed =
        !stored.files.empty() && std::all_of(stored.files.begin(), stored.files.end(),
                                             [](const auto& file) { return file.is_consumed; });
    if (!stored.is_consumed) {
      stored.versions = std::move(versions_.versions);
      for (Version& version : stored.versions) version.files = stored.disks;
      stored.has_stale_versions = !versions_.stale_ids.empty();
      for (const std::string& id : versions_.stale_ids) {
        stored.notes.push_back(
            absl::StrCat("version ", id,
                         " is on too few disks, and the others have dropped it or never had it"));
      }
    }
    NoteOtherFiles();
    return {std::move(stored_), std::move(children_)};
  }

 private:
  // A disk without the bucket's directory may be half restored, so it proves no deletion.
  bool AllHaveBucket(const ErasureSet& set) const {
    return std::ranges::all_of(set.disks, [this](const std::string& disk) {
      return RunStep(stored_->disks, {FileStep::kList, JoinPath(disk, stored_->bucket)})
          .status.ok();
    });
  }

  // Null if the directory has no record of a key.
  absl::StatusOr<DiskCopy*> LoadCopy(const std::string& directory, Directory listing,
                                     FileResult meta) {
    const bool is_current = listing.files.erase(kMetaFile) != 0;
    const bool is_consumed = listing.files.erase(kConsumedMetaFile) != 0 && !is_current;
    const bool is_legacy = listing.files.erase("xl.json") != 0 && !is_current;
    if (!is_current && !is_consumed && !is_legacy) {
      other_files_.merge(listing.files);
      return nullptr;
    }
    StoredKey::MetaFile& file = stored_->files.emplace_back();
    file.is_consumed = is_consumed;
    file.copy.directory = directory;
    file.copy.subdirectories = std::move(listing.subdirectories);
    if (is_legacy) {
      file.copy.records = absl::UnimplementedError("it has the format of MinIO before July 2020");
      return &file.copy;
    }
    if (is_consumed) {
      meta = RunStep(stored_->disks, {FileStep::kReadAll, JoinPath(directory, kConsumedMetaFile),
                                      kMetaFileBytesMax});
    }
    if (IsDiskFault(meta.status)) {
      file.copy.records = absl::DataLossError(meta.status.message());
      return &file.copy;
    }
    RETURN_IF_ERROR(meta.status);
    file.bytes = std::move(meta.bytes);
    file.copy.records = ParseXlMeta(file.bytes);
    return &file.copy;
  }

  void NoteOtherFiles() {
    if (other_files_.empty() || !stored_->files.empty()) return;
    const absl::string_view name = absl::string_view(relative_).substr(relative_.rfind('/') + 1);
    const auto part = other_files_.lower_bound("part.");
    if (IsUuid(name) && part != other_files_.end() && absl::StartsWith(*part, "part.")) {
      stored_->notes.emplace_back(
          "a data directory that no xl.meta refers to; MinIO ignores it too");
      return;
    }
    stored_->notes.push_back(absl::StrCat(
        "'", *other_files_.begin(), "'",
        other_files_.size() == 1 ? "" : absl::StrCat(" and ", other_files_.size() - 1, " more"),
        ": files and links that are not objects; MinIO ignores them too"));
  }

  const std::string relative_;
  std::shared_ptr<StoredKey> stored_ = std::make_shared<StoredKey>();
  Versions versions_;
  std::map<std::string, SetIndexes> children_;
  std::set<std::string> other_files_;
};

}  // namespace

SetIndexes AllSets(const Deployment& deployment) {
  SetIndexes sets(deployment.sets.size());
  std::iota(sets.begin(), sets.end(), 0);
  return sets;
}

absl::StatusOr<KeyDirectory> LoadDirectory(const Deployment& deployment, const SetIndexes& sets,
                                           const std::string& bucket, const std::string& path) {
  DirectoryLoader loader(deployment.files, bucket, path);
  for (const uint32_t set : sets) {
    RETURN_IF_ERROR(ExplainAccess(loader.LoadSet(deployment.sets[set], set)));
  }
  return std::move(loader).Finish();
}

absl::StatusOr<std::shared_ptr<const StoredKey>> LoadKey(const Deployment& deployment,
                                                         const std::string& bucket,
                                                         const std::string& key) {
  absl::string_view name = key;
  // A key of the destination may be no path.
  const std::string enclosed = absl::StrCat("/", absl::StripSuffix(name, "/"), "/");
  for (const char* component : {"//", "/./", "/../"}) {
    if (absl::StrContains(enclosed, component)) return std::make_shared<const StoredKey>();
  }
  const std::string path = absl::ConsumeSuffix(&name, "/") ? absl::StrCat(name, kFinalSlash) : key;
  ASSIGN_OR_RETURN(KeyDirectory directory,
                   LoadDirectory(deployment, AllSets(deployment), bucket, path));
  return std::move(directory.stored);
}

std::string KeyOfPath(absl::string_view path) {
  return absl::ConsumeSuffix(&path, kFinalSlash) ? absl::StrCat(path, "/") : std::string(path);
}

}  // namespace ballast::s3::importer::minio
