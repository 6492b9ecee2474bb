// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/disks/disk_survey.h"

#include <filesystem>
#include <iterator>
#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/mirror/layout.h"
#include "common/mirror/tree_copy.h"
#include "common/raft/storage/member_folder.h"
#include "common/types/error.h"
#include "importer/backup/added_disks.h"
#include "programs/ballastd/addresses.h"
#include "programs/ballastd/cluster/cluster_plan.h"
#include "programs/ballastd/disks/degraded_start.h"
#include "programs/ballastd/disks/disk_entries.h"
#include "programs/ballastd/metadata/backup_keeper.h"
#include "services/chunkserver/store/server_identity.h"
#include "services/master/leader/member.h"

namespace ballast::standalone {
namespace {

using Content = SurveyedDisk::Content;

std::vector<std::string> AllPaths(const Survey& survey) {
  std::vector<std::string> paths;
  paths.reserve(survey.disks.size() + survey.metadata.size());
  for (const SurveyedDisk& disk : survey.disks) paths.push_back(disk.path);
  for (const auto& directory : survey.metadata) {
    if (!absl::IsDeadlineExceeded(directory.problem)) paths.push_back(directory.place.path);
  }
  return paths;
}

// A bind mount gives a directory a second path. The mirror would count its copy twice, and delete it
// through the other path.
absl::Status CheckHasOnePath(const std::string& path, const Survey& survey) {
  for (const std::string& other : AllPaths(survey)) {
    std::error_code error;
    if (other != path && std::filesystem::equivalent(path, other, error)) {
      return InvalidArgument(absl::StrCat(path, " and ", other, " are the same directory"));
    }
  }
  return absl::OkStatus();
}

// Ballast deletes from these directories what it does not know.
absl::Status CheckNotNested(const std::string& path, const Survey& survey) {
  for (const std::string& other : AllPaths(survey)) {
    for (const char* name : {"chunkserver", "master", "shardctl", "security", kBackupDirectoryName,
                             kDamagedMetadataName}) {
      if (absl::StartsWith(path + "/", JoinPath(other, name) + "/")) {
        return InvalidArgument(absl::StrCat(path, " is inside the data of the disk ", other));
      }
    }
  }
  return absl::OkStatus();
}

class Surveyor {
 public:
  explicit Surveyor(FileSystem& fs) : fs_(fs) {}

  absl::Status Add(const std::string& directory) {
    ASSIGN_OR_RETURN(const std::string path, AbsolutePath(directory));
    if (survey_.Has(path)) {
      return InvalidArgument(absl::StrCat(path, " is given twice"));
    }
    SurveyedDisk& disk = survey_.disks.emplace_back();
    disk.path = path;
    const auto names = fs_.List(path);
    if (absl::IsNotFound(names.status())) {
      const std::string enclosing = backup::EnclosingDisk(path);
      if (!enclosing.empty() && fs_.Exists(enclosing).value_or(false)) {
        disk.content = Content::kEmpty;
        uncreated_.insert(path);
      }
      return absl::OkStatus();
    }
    disk.content = Content::kUsed;
    disk.problem = names.status();
    if (!names.ok()) return absl::OkStatus();
    const auto has = [&](const char* name) { return absl::c_linear_search(*names, name); };
    if (has("restoring")) {
      return absl::FailedPreconditionError(
          absl::StrCat("a restore to ", path, " was interrupted: run 'ballast restore' again"));
    }
    if (has("chunkserver") || has(mirror::kRecordName) ||
        fs_.Exists(JoinPath(path, "shardctl/identity")).value_or(true)) {
      store_exists_ = true;
      return ReadDisk(disk);
    }
    disk.content = Content::kEmpty;
    if (has("master")) begun_on_ = path;
    return absl::OkStatus();
  }

  // After the disks. It is read like one, because it has the registry and the store's identity.
  absl::Status AddMetadata(const mirror::MetadataDirectory& directory) {
    survey_.metadata.push_back(directory);
    if (!directory.problem.ok()) return absl::OkStatus();
    RETURN_IF_ERROR(Add(directory.place.path));
    survey_.disks.pop_back();
    return absl::OkStatus();
  }

  absl::StatusOr<Survey> Finish(bool degraded, const std::string& node_address,
                                const HostView& host) {
    survey_.host_view = host;
    survey_.cluster_id = cluster_id_;
    survey_.node_address = node_address;
    survey_.SetRegistry(survey_.registry);
    for (SurveyedDisk& disk : survey_.disks) {
      RETURN_IF_ERROR(CheckNotNested(disk.path, survey_));
      CompareMount(disk);
    }
    for (const mirror::MetadataDirectory& directory : survey_.metadata) {
      RETURN_IF_ERROR(CheckNotNested(directory.place.path, survey_));
    }
    RETURN_IF_ERROR(CheckMissing(degraded));
    for (const mirror::MetadataDirectory& directory : survey_.metadata) {
      if (directory.is_new()) RETURN_IF_ERROR(CreateWritable(directory.place.path));
    }
    for (SurveyedDisk& disk : survey_.disks) {
      if (absl::Status free = CheckPlaceIsNotRemoved(survey_.registry, disk.path);
          !free.ok() && disk.content != Content::kUsed) {
        disk.content = Content::kAbsent;
        disk.problem = std::move(free);
      }
      const bool is_new =
          !mounts_.contains(disk.path) && FindServer(survey_.registry, disk) == nullptr;
      if (IsToCreate(disk)) {
        // The parent of a known disk is missing because something is not mounted.
        disk.problem =
            is_new ? CreateWithParents(disk.path) : mirror::EnsureDirectory(fs_, disk.path);
      }
      if (disk.problem.ok() && disk.content != Content::kUsed) SyncAncestors(disk.path);
      // An unusable directory that the store never had is more likely a mistake than a failure.
      if (!(degraded && store_exists_) && is_new) RETURN_IF_ERROR(disk.problem);
    }
    for (const mirror::MetadataDirectory& directory : survey_.metadata) {
      if (directory.problem.ok()) RETURN_IF_ERROR(CheckHasOnePath(directory.place.path, survey_));
    }
    if (!store_exists_) survey_.first_disk = begun_on_.empty() ? survey_.disks[0].path : begun_on_;
    for (const std::string& path : host.hung) {
      if (unnamed_.contains(path)) continue;
      survey_.disks.push_back({path, Content::kUsed, "", 0, DiskHangs(path)});
    }
    return std::move(survey_);
  }

  // After one call of Add.
  absl::StatusOr<SurveyedDisk> FinishAdded(const Survey& store,
                                           const std::vector<mirror::Place>& places) {
    SurveyedDisk& disk = survey_.disks.front();
    const auto refusal = [&disk](absl::string_view why) {
      return absl::FailedPreconditionError(absl::StrCat(disk.path, " ", why));
    };
    RETURN_IF_ERROR(CheckNotNested(disk.path, store));
    if (!cluster_id_.empty() && cluster_id_ != store.cluster_id) {
      return refusal("belongs to a different store");
    }
    for (const SurveyedDisk& other : store.disks) {
      if (!disk.server_id.empty() && other.server_id == disk.server_id && other.path != disk.path) {
        return refusal(absl::StrCat("holds the same data as the disk ", other.path));
      }
    }
    const v1::RegisteredServer* const known = FindServer(store.registry, disk);
    if (known == nullptr && (HasMetadata(disk.path) || !begun_on_.empty())) {
      return refusal("is a disk of another machine or store");
    }
    if (!disk.server_id.empty() && known != nullptr && known->state() == v1::SERVER_STATE_REMOVED) {
      return DiskRemoved(disk.path, disk.server_id);
    }
    mounts_.clear();
    for (const mirror::Place& place : places) mounts_[place.path] = place.mount;
    // The place of a removed disk is free for anything.
    const bool is_expected = known != nullptr && known->state() != v1::SERVER_STATE_REMOVED;
    if (is_expected) CompareMount(disk);
    if (disk.content == Content::kUnmounted) {
      return refusal(absl::StrCat("is not used: ", disk.problem.message()));
    }
    if (disk.content == Content::kAbsent && is_expected) {
      return refusal("does not exist; mount the disk, or create the directory on its replacement");
    }
    if (IsToCreate(disk)) disk.problem = CreateWithParents(disk.path);
    RETURN_IF_ERROR(disk.problem);
    if (disk.content != Content::kUsed) SyncAncestors(disk.path);
    if (disk.content != Content::kUsed && known != nullptr) disk.content = Content::kReplacement;
    return disk;
  }

 private:
  bool IsToCreate(const SurveyedDisk& disk) const {
    return disk.problem.ok() &&
           (disk.content == Content::kAbsent || uncreated_.contains(disk.path));
  }

  absl::Status CreateWithParents(const std::string& path) {
    if (const std::string parent = ParentPath(path); !fs_.Exists(parent).value_or(true)) {
      RETURN_IF_ERROR(CreateWithParents(parent));
    }
    return mirror::EnsureDirectory(fs_, path);
  }

  // A killed start or the operator may have created any part of the path without a sync. Best effort,
  // because an ancestor need not be readable.
  void SyncAncestors(std::string path) {
    while (ParentPath(path) != path) {
      path = ParentPath(path);
      fs_.SyncDir(path).IgnoreError();
    }
  }

  absl::Status CreateWritable(const std::string& path) {
    RETURN_IF_ERROR(CheckMayWrite(path));
    const std::string probe = JoinPath(path, "probe.tmp");
    absl::Status status = CreateWithParents(path);
    if (status.ok()) SyncAncestors(path);
    if (status.ok()) status = fs_.Open(probe, OpenMode::kCreate).status();
    if (status.ok()) return fs_.Remove(probe);
    return absl::FailedPreconditionError(
        absl::StrCat(path, " cannot be a metadata directory: ", status.message()));
  }

  absl::Status ReadDisk(SurveyedDisk& disk) {
    const std::string chunks = JoinPath(disk.path, "chunkserver");
    if (absl::IsFailedPrecondition(fs_.Lock(JoinPath(chunks, "lock")).status())) {
      return absl::FailedPreconditionError(
          absl::StrCat("another process is using the directory ", chunks));
    }
    const chunkserver::ServerIdentity::Stored server =
        chunkserver::ServerIdentity::Peek(fs_, chunks);
    disk.server_id = server.server_id;
    disk.boot_epoch = server.boot_epoch;
    RETURN_IF_ERROR(CheckCluster(disk, server.cluster_id));

    auto registry = master::ReadRegistryFile(fs_, JoinPath(disk.path, "master/registry"));
    const bool newest = registry.ok() && registry->version() > survey_.registry.version();
    if (newest) survey_.registry = *std::move(registry);
    const auto member = ReadMemberIdentity(fs_, JoinPath(disk.path, "shardctl"));
    if (absl::IsFailedPrecondition(member.status())) return member.status();
    if (member.ok()) {
      RETURN_IF_ERROR(CheckCluster(disk, member->cluster_id));
      if (newest || survey_.host.empty())
        survey_.host = std::string(HostOfAddress(member->address()));
    }
    for (const auto& added : backup::ReadAddedDisks(fs_, {disk.path}))
      unnamed_.insert(added.second);
    if (const auto stored = mirror::ReadRecord(fs_, disk.path); stored.ok()) {
      recorded_.insert(disk.path);
      for (const mirror::Place& place : stored->record.places) {
        if (place.holds_copy) holders_.insert(place.path);
        if (place.use != mirror::Use::kData) unnamed_.insert(place.path);
        if (newest || !mounts_.contains(place.path)) mounts_[place.path] = place.mount;
      }
    }
    return absl::OkStatus();
  }

  absl::Status CheckCluster(const SurveyedDisk& disk, const std::string& cluster_id) {
    if (cluster_id_.empty()) {
      cluster_id_ = cluster_id;
      cluster_disk_ = disk.path;
    }
    if (cluster_id.empty() || cluster_id == cluster_id_) return absl::OkStatus();
    return absl::FailedPreconditionError(
        absl::StrCat(disk.path, " belongs to a different store than ", cluster_disk_,
                     "; specify only the disks of one store"));
  }

  absl::Status CheckMissing(bool degraded) {
    std::set<std::string> missing(survey_.host_view.hung.begin(), survey_.host_view.hung.end());
    for (const std::string& path : MissingDisks(survey_, v1::SERVER_STATE_ACTIVE)) {
      if (survey_.Has(path) || unnamed_.contains(path)) missing.insert(path);
      if (degraded || missing.contains(path)) continue;
      // Opening the logs would make a missing copy stale, so that refusal cannot wait for them.
      if (recorded_.empty() || holders_.contains(path)) return DiskMissing(path);
      survey_.required.push_back(path);
    }
    for (SurveyedDisk& disk : survey_.disks) {
      const bool absent = disk.content == Content::kAbsent;
      if ((absent || !disk.problem.ok()) && holders_.contains(disk.path)) missing.insert(disk.path);
      if (absent && !degraded && missing.contains(disk.path)) {
        disk.problem = absl::NotFoundError("it does not exist");
      }
    }
    const bool whole = missing.empty() && absl::c_includes(recorded_, holders_) &&
                       recorded_.size() == survey_.disks.size() + survey_.metadata.size();
    survey_.may_be_stale = degraded && !whole && !recorded_.empty() &&
                           !CheckMetadataIsNewest(fs_, survey_, missing).ok();
    if (degraded || whole) return absl::OkStatus();
    if (recorded_.empty() && !missing.empty()) return DiskMissing(*missing.begin());
    return CheckMetadataIsNewest(fs_, survey_, missing);
  }

  // An empty mount point looks like a new disk; using it would fill the file system below.
  void CompareMount(SurveyedDisk& disk) {
    const auto before = mounts_.find(disk.path);
    if (disk.content == Content::kUsed || before == mounts_.end()) return;
    const bool absent = disk.content == Content::kAbsent;
    const bool exists = !absent && !uncreated_.contains(disk.path);
    const std::string mount = mirror::MountPointOf(fs_, exists ? disk.path : ParentPath(disk.path));
    if (mount.size() < before->second.size() || survey_.host_view.unmounted.contains(disk.path)) {
      disk.content = Content::kUnmounted;
      disk.problem = absl::NotFoundError(absl::StrCat("nothing is mounted on ", before->second));
    } else if (!absent) {
      disk.content = Content::kReplacement;
    }
  }

  FileSystem& fs_;
  Survey survey_;
  bool store_exists_ = false;
  std::string begun_on_;  // by a first start that was interrupted
  std::string cluster_id_;
  std::string cluster_disk_;
  std::set<std::string> uncreated_;            // DISK/.ballast, of which only DISK exists
  std::set<std::string> recorded_;             // disks with a readable mirror record
  std::set<std::string> holders_;              // of metadata, according to those
  std::set<std::string> unnamed_;              // added disks and metadata directories
  std::map<std::string, std::string> mounts_;  // by the disk's path, as recorded
};

}  // namespace

absl::StatusOr<std::string> AbsolutePath(const std::string& directory) {
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(directory, error);
  if (error || directory.empty()) {
    return InvalidArgument(absl::StrCat("'", directory, "' is not a directory"));
  }
  // One component at a time: a link to a failed or unmounted disk must give the same path as before.
  std::filesystem::path resolved;
  for (const std::filesystem::path& name : absolute) {
    resolved /= name;
    const std::filesystem::path target = std::filesystem::read_symlink(resolved, error);
    if (!error) resolved = resolved.parent_path() / target;
    const std::filesystem::path canonical = std::filesystem::weakly_canonical(resolved, error);
    resolved = error ? resolved.lexically_normal() : canonical;
  }
  std::string path = resolved.string();
  if (path.size() > 1 && path.back() == '/') path.pop_back();
  return path;
}

std::string StoreDirectoryAmong(const std::string& disk, const std::vector<mirror::Place>& places) {
  std::string directory = backup::StoreDirectory(disk);
  const absl::StatusOr<std::string> path = AbsolutePath(disk);
  if (directory != disk || !path.ok() || IsExistingDisk(disk)) return directory;
  const auto is_place = [&places](const std::string& wanted) {
    return absl::c_any_of(places, [&](const mirror::Place& place) { return place.path == wanted; });
  };
  const bool nested = is_place(JoinPath(*path, backup::kNestedStoreName)) && !is_place(*path);
  return nested ? JoinPath(disk, backup::kNestedStoreName) : disk;
}

std::vector<std::string> StoreDirectories(FileSystem& fs, std::vector<std::string> disks) {
  std::vector<mirror::Place> places;
  for (const std::string& disk : disks) {
    const auto stored = mirror::ReadRecord(fs, backup::StoreDirectory(disk));
    if (stored.ok()) absl::c_copy(stored->record.places, std::back_inserter(places));
  }
  for (std::string& disk : disks) disk = StoreDirectoryAmong(disk, places);
  return disks;
}

bool Survey::Has(const std::string& path) const {
  return absl::c_any_of(disks, [&](const SurveyedDisk& disk) { return disk.path == path; });
}

std::vector<std::string> Survey::UsablePaths() const {
  std::vector<std::string> paths;
  for (const SurveyedDisk& disk : disks) {
    if (disk.problem.ok()) paths.push_back(disk.path);
  }
  return paths;
}

std::set<std::string> Survey::ServerIds() const {
  std::set<std::string> ids;
  for (const SurveyedDisk& disk : disks) {
    if (!disk.server_id.empty()) ids.insert(disk.server_id);
  }
  return ids;
}

void Survey::SetRegistry(v1::Registry whole) {
  if (node_address.empty()) {
    registry = std::move(whole);
    return;
  }
  host = std::string(HostOfAddress(node_address));
  registry = OwnServers(std::move(whole), node_address, ServerIds());
}

std::vector<std::string> NotesOn(const Survey& survey, uint32_t replicas) {
  if (!survey.first_disk.empty()) return {kNewStoreNote};
  std::vector<std::string> notes;
  for (const SurveyedDisk& disk : survey.disks) {
    if (!disk.problem.ok()) {
      notes.push_back(absl::StrCat(disk.path, " is not used: ", disk.problem.message()));
    } else if (disk.content != SurveyedDisk::Content::kUsed) {
      notes.push_back(absl::StrCat(
          disk.path, " was empty and is treated as a new disk",
          replicas == 1 ? "; objects still have one copy: see 'ballast protection --survive'"
                        : ""));
    }
  }
  return notes;
}

absl::Status CheckCredentialsFit(const security::StoredSecurity& stored, const Survey& survey) {
  const bool foreign = !stored.cluster_id.empty() && !survey.cluster_id.empty() &&
                       stored.cluster_id != survey.cluster_id;
  const bool orphaned =
      !survey.first_disk.empty() && stored.has_certificate() && !stored.formats_pending;
  if (!foreign && !orphaned) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the directory 'security' on these disks belongs to cluster ", stored.cluster_id,
                   ", whose data is not here; mount the right disks, or remove that directory"));
}

absl::Status CheckRequiredDisks(const Survey& survey) {
  for (const std::string& path : MissingDisks(survey, v1::SERVER_STATE_ACTIVE)) {
    if (absl::c_linear_search(survey.required, path)) return DiskMissing(path);
  }
  return absl::OkStatus();
}

absl::StatusOr<Survey> SurveyDisks(FileSystem& fs, const std::vector<std::string>& directories,
                                   const std::vector<mirror::MetadataDirectory>& metadata,
                                   bool degraded, const std::string& node_address,
                                   const HostView& host) {
  if (directories.empty()) return InvalidArgument("specify at least one directory");
  Surveyor surveyor(fs);
  for (const std::string& directory : directories) RETURN_IF_ERROR(surveyor.Add(directory));
  for (const auto& directory : metadata) RETURN_IF_ERROR(surveyor.AddMetadata(directory));
  return surveyor.Finish(degraded, node_address, host);
}

absl::Status DiskRemoved(const std::string& path, const std::string& server_id) {
  return absl::FailedPreconditionError(
      absl::StrCat(path, " was removed; empty it, or run 'ballast disk undrain ", server_id,
                   "' to use it again with its data"));
}

absl::StatusOr<SurveyedDisk> SurveyAddedDisk(FileSystem& fs, const Survey& store,
                                             const std::vector<mirror::Place>& places,
                                             const std::string& path) {
  Surveyor surveyor(fs);
  RETURN_IF_ERROR(surveyor.Add(path));
  return surveyor.FinishAdded(store, places);
}

// Of the chunk servers on this machine, only ballastd's are named by a path.
bool IsDiskOf(const Survey& survey, const v1::RegisteredServer& server) {
  return absl::StartsWith(server.name(), "/") && HostOfAddress(server.address()) == survey.host;
}

std::vector<std::string> MissingDisks(const Survey& survey, v1::ServerState state) {
  std::map<std::string, const v1::RegisteredServer*> newest;  // earlier ones were replaced
  for (const v1::RegisteredServer& server : survey.registry.servers()) {
    if (IsDiskOf(survey, server)) newest[server.name()] = &server;
  }
  std::vector<std::string> missing;
  for (const auto& [path, server] : newest) {
    const auto stands_for_it = [wanted = server](const SurveyedDisk& disk) {
      return disk.server_id == wanted->server_id() ||
             (disk.path == wanted->name() &&
              (disk.content == Content::kUsed || disk.content == Content::kReplacement));
    };
    if (server->state() == state && absl::c_none_of(survey.disks, stands_for_it)) {
      missing.push_back(path);
    }
  }
  return missing;
}

const v1::RegisteredServer* FindServer(const v1::Registry& registry, const SurveyedDisk& disk) {
  const v1::RegisteredServer* found = nullptr;
  for (const v1::RegisteredServer& server : registry.servers()) {
    if (disk.server_id.empty() ? server.name() == disk.path
                               : server.server_id() == disk.server_id) {
      found = &server;
    }
  }
  return found;
}

}  // namespace ballast::standalone
