// SPDX-License-Identifier: Apache-2.0

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/health/protection.h"
#include "client/public/cancellation.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/rpc/server/direct_call.h"
#include "common/rpc/server/grpc_server.h"
#include "common/types/error.h"
#include "programs/ballastd/disks/degraded_start.h"
#include "programs/ballastd/disks/disk_access.h"
#include "programs/ballastd/disks/disk_entries.h"
#include "programs/ballastd/disks/disk_keeper.h"
#include "programs/ballastd/process/pending_mounts.h"

namespace ballast::standalone {

// The disks that come and go while ballastd runs.

namespace {

constexpr absl::Duration kRegistrationWait = absl::Seconds(10);
constexpr absl::Duration kRegistrationPoll = absl::Milliseconds(10);

absl::Status About(const std::string& path, const absl::Status& status) {
  if (status.ok() || absl::StrContains(status.message(), path)) return status;
  return absl::Status(status.code(), absl::StrCat(path, ": ", status.message()));
}

size_t IndexOf(const Survey& survey, const std::string& path) {
  return absl::c_find_if(survey.disks,
                         [&](const SurveyedDisk& disk) { return disk.path == path; }) -
         survey.disks.begin();
}

bool IsRemoved(const v1::Registry& registry, const std::string& server_id) {
  return absl::c_any_of(registry.servers(), [&](const v1::RegisteredServer& server) {
    return server.server_id() == server_id && server.state() == v1::SERVER_STATE_REMOVED;
  });
}

// The cluster has refused the server, or another process has used its directory. A restart could displace a
// server with the same identity.
bool NeedsOperator(const absl::Status& problem) {
  return ReasonOf(problem) != v1::REASON_UNSPECIFIED || absl::IsAborted(problem);
}

ReturnWatch::Recognize HoldsOneOfServers(std::set<std::string> server_ids) {
  return [ids = std::move(server_ids)](FileSystem& fs, const std::string& path) {
    return ids.contains(
        chunkserver::ServerIdentity::Peek(fs, JoinPath(path, "chunkserver")).server_id);
  };
}

bool HoldsRecordOfItsPath(FileSystem& fs, const std::string& path) {
  const auto stored = mirror::ReadRecord(fs, path);
  return stored.ok() && stored->record.UseOf(path) != mirror::Use::kData;
}

}  // namespace

void DiskKeeper::AddDisk(v1::AddDiskRequest request, bool named, OnAdded done) {
  absl::ReleasableMutexLock lock(&mu_);
  if (controller_ != nullptr) {
    maintenance_.Post([this, controller = controller_, request = std::move(request), named,
                       done = std::move(done)]() mutable {
      // The operator may just have removed the disk, or taken it back.
      RefreshRegistry(*controller).IgnoreError();
      absl::ReleasableMutexLock reading(&mu_);
      const v1::Registry before = survey_.registry;
      reading.Release();
      absl::StatusOr<v1::AddDiskResponse> added = Add(request, named);
      if (added.ok() && added->outcome() == v1::AddDiskResponse::OUTCOME_ADDED) {
        if (const absl::Status raised = RaiseProtection(*controller, before); !raised.ok()) {
          added = absl::Status(
              raised.code(), absl::StrCat(added->path(), " was added, but the protection was not ",
                                          "raised: ", raised.message()));
        }
      }
      // The response does not depend on whether the operator or the keeper was faster.
      if (added.ok() && taken_back_.erase(added->path()) > 0 &&
          added->outcome() == v1::AddDiskResponse::OUTCOME_UNCHANGED) {
        added->set_outcome(v1::AddDiskResponse::OUTCOME_RETURNED);
      }
      done(added);
    });
    return;
  }
  lock.Release();
  done(absl::UnavailableError("the machine is starting or stopping"));
}

// Also waits for the new servers to register, so that the operator's next command counts them.
absl::Status DiskKeeper::RaiseProtection(ShardctlClient& controller, const v1::Registry& before) {
  const std::set<std::string> working = WorkingServers();
  const auto is_working = [&](const auto& server) { return working.contains(server.server_id()); };
  client::Pacer& pacer = client::RealPacer();
  const SteadyTime deadline = pacer.Now() + kRegistrationWait;
  ASSIGN_OR_RETURN(v1::WatchResponse now, controller.Watch(v1::WatchRequest()));
  while (std::cmp_less(absl::c_count_if(now.registry().servers(), is_working), working.size()) &&
         pacer.Now() < deadline) {
    pacer.Wait(kRegistrationPoll, nullptr);
    ASSIGN_OR_RETURN(now, controller.Watch(v1::WatchRequest()));
  }
  if (absl::ReaderMutexLock lock(&mu_); !cluster_.adapts_replicas) return absl::OkStatus();
  const auto update = client::PlanForNewDisks(before, now.registry(), working);
  return update.has_value() ? controller.UpdateSettings(*update).status() : absl::OkStatus();
}

absl::StatusOr<v1::AddDiskResponse> DiskKeeper::Add(const v1::AddDiskRequest& request, bool named) {
  if (!named && !absl::StartsWith(request.path(), "/")) {
    return InvalidArgument("the path of a disk must be absolute");
  }
  ASSIGN_OR_RETURN(const std::string path,
                   AbsolutePath(StoreDirectoryAmong(request.path(), mirror_.places())));
  if (absl::c_any_of(path, absl::ascii_iscntrl)) {
    return InvalidArgument("the path of a disk must not contain control characters");
  }
  if (const std::string point = FindPendingMount(path); !point.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat(path, " is not used: nothing is mounted on ", point));
  }
  for (const mirror::Place& place : mirror_.places()) {
    if (place.path == path && place.use != mirror::Use::kData)
      return ReplaceMetadataDirectory(place);
  }
  if (named && !IsExistingDisk(path)) {
    absl::ReaderMutexLock lock(&mu_);
    RETURN_IF_ERROR(CheckPlaceIsNotRemoved(survey_.registry, path));
  }
  std::map<uint64_t, std::string> devices;  // stays empty if the store knows the path
  if (absl::MutexLock lock(&mu_); survey_.Has(path)) {
    named = running_[IndexOf(survey_, path)].named |= named;
  } else if (!absl::c_linear_search(MissingDisks(survey_, v1::SERVER_STATE_ACTIVE), path)) {
    for (size_t i = 0; i < running_.size(); ++i) {
      if (running_[i].server != nullptr) devices.emplace(running_[i].device, survey_.disks[i].path);
    }
  }
  if (!request.force() && !devices.empty() && !IsExistingDisk(path)) {
    RETURN_IF_ERROR(CheckDeviceIsNew(fs_, path, devices));
  }
  ASSIGN_OR_RETURN(const v1::AddDiskResponse::Outcome outcome, TakeIn(path, named));
  RETURN_IF_ERROR(About(path, mirror_.AddDisk(path)));
  RefreshSurvivors(SurvivorState::Scope::kAll);
  MakeDiskPrivate(path);
  if (outcome != v1::AddDiskResponse::OUTCOME_UNCHANGED) {
    LogWarning("ballastd.disk_added", {{"disk", path}});
  }
  v1::AddDiskResponse response;
  response.set_outcome(outcome);
  response.set_path(path);
  response.set_named(named);
  absl::ReaderMutexLock lock(&mu_);
  response.set_server_id(survey_.disks[IndexOf(survey_, path)].server_id);
  return response;
}

// Has a chunk server run on what is at `path` now.
absl::StatusOr<v1::AddDiskResponse::Outcome> DiskKeeper::TakeIn(const std::string& path,
                                                                bool named) {
  const std::string found =
      chunkserver::ServerIdentity::Peek(fs_, JoinPath(path, "chunkserver")).server_id;
  StopServersIf(/*only_failed=*/true);
  absl::ReleasableMutexLock lock(&mu_);
  const Survey store = survey_;
  const size_t index = IndexOf(store, path);
  const bool runs = index < running_.size() && running_[index].server != nullptr;
  lock.Release();
  if (runs && store.disks[index].server_id == found) {
    if (IsRemoved(store.registry, found)) return DiskRemoved(path, found);
    return v1::AddDiskResponse::OUTCOME_UNCHANGED;
  }

  RETURN_IF_ERROR(CheckNotForeign(path));
  RETURN_IF_ERROR(CheckMayWrite(path));
  RETURN_IF_ERROR(security_.CheckDirectoryIsFree(SecurityDirectories({path}).front()));
  ASSIGN_OR_RETURN(const SurveyedDisk disk, SurveyAddedDisk(fs_, store, mirror_.places(), path));
  // Before its chunks are reported, or those of a diverged disk would be collected.
  RETURN_IF_ERROR(About(path, mirror_.CheckAddable(path)));
  if (runs) {
    OnFailure(index, absl::DataLossError("it was replaced by another disk"));
    StopServersIf(/*only_failed=*/true);
  }
  RETURN_IF_ERROR(About(path, StartAdded(index, disk, named)));
  const v1::RegisteredServer* const known = FindServer(store.registry, disk);
  if (known == nullptr || known->state() == v1::SERVER_STATE_REMOVED) {
    return v1::AddDiskResponse::OUTCOME_ADDED;
  }
  return disk.server_id.empty() ? v1::AddDiskResponse::OUTCOME_REPLACED
                                : v1::AddDiskResponse::OUTCOME_RETURNED;
}

// The disk is on the list before it is registered, because a start without a registered disk is
// refused. It is taken off again if its port is taken, which would fail every start.
absl::Status DiskKeeper::StartAdded(size_t index, SurveyedDisk disk, bool named) {
  const chunkserver::Options options = ServerOptions(index, disk.path);
  ASSIGN_OR_RETURN(const bool formatted, fs_.Exists(JoinPath(options.folder, "identity")));
  if (!formatted) {
    ASSIGN_OR_RETURN(disk.server_id, chunkserver::Format(fs_, options));
  }
  const uint64_t device = fs_.Space(disk.path).value_or(SpaceInfo()).device;
  std::optional<SurveyedDisk> before;
  absl::Status retrying;  // a failed disk stays failed until its server runs
  {
    absl::MutexLock lock(&mu_);
    if (index < running_.size()) before = survey_.disks[index];
    survey_.disks.resize(std::max(running_.size(), index + 1));
    running_.resize(survey_.disks.size());
    survey_.disks[index] = disk;
    if (before.has_value() && !before->problem.ok()) {
      survey_.disks[index].problem = retrying = absl::UnavailableError(before->problem.message());
    }
    running_[index] = {.server = nullptr, .device = device, .named = named};
  }
  // A replacement may be the only disk that the next start is given.
  absl::Status status =
      named ? backup::WriteAddedDisks(fs_, disk.path, ListAddedDisks()) : StoreAddedDisks();
  if (status.ok()) status = StartServer(index, disk);
  absl::ReleasableMutexLock lock(&mu_);
  if (survey_.disks[index].problem == retrying) survey_.disks[index].problem = absl::OkStatus();
  if (status.ok()) return status;
  if (before.has_value()) {
    survey_.disks[index] = *before;
    survey_.disks[index].problem = status;
  } else {
    survey_.disks.pop_back();
    running_.pop_back();
  }
  lock.Release();
  StoreAddedDisks().IgnoreError();  // repeated in the background
  return status;
}

// The unnamed disks, until they are removed and hold no metadata, and those that this start missed.
backup::AddedDisks DiskKeeper::ListAddedDisks() const {
  const NodeStorage storage = Describe();
  absl::ReaderMutexLock lock(&mu_);
  backup::AddedDisks added;
  for (const auto& [server_id, path] : absent_) {
    if (!survey_.Has(path) && !IsRemoved(survey_.registry, server_id)) added[server_id] = path;
  }
  for (const NodeDisk& disk : storage.disks) {
    const size_t index = IndexOf(survey_, disk.path);
    if (index == running_.size() || running_[index].named) continue;
    if (const std::string& id = survey_.disks[index].server_id; !id.empty()) added[id] = disk.path;
  }
  return added;
}

// Removed disks and former metadata directories are about to leave the machine, and get no new keys.
SurvivorState::Wanted DiskKeeper::ListSurvivors(const backup::AddedDisks& added) const {
  SurvivorState::Wanted wanted;
  for (const NodeDisk& disk : Describe().disks) wanted[disk.path] = added;
  absl::ReaderMutexLock lock(&mu_);
  for (const mirror::MetadataDirectory& directory : survey_.metadata) {
    if (directory.place.use == mirror::Use::kMetadata) wanted[directory.place.path] = {};
  }
  return wanted;
}

void DiskKeeper::RefreshSurvivors(SurvivorState::Scope scope) {
  survivors_.SetWanted(ListSurvivors(ListAddedDisks()));
  survivors_.Refresh(scope);
}

// OK if the list is on a disk that the next start is given.
absl::Status DiskKeeper::StoreAddedDisks() {
  RefreshSurvivors(SurvivorState::Scope::kAll);
  const backup::AddedDisks added = ListAddedDisks();
  for (const NodeDisk& disk : Describe().disks) {
    const bool named =
        absl::c_none_of(added, [&](const auto& one) { return one.second == disk.path; });
    if (named && survivors_.HasAddedDisks(disk.path)) return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      "none of the disks that ballastd was started with works and has free space; restart it with "
      "all its disks");
}

std::vector<SurveyedDisk> DiskKeeper::ListUnerasedDisks() const {
  absl::ReaderMutexLock lock(&mu_);
  std::vector<SurveyedDisk> disks;
  for (const SurveyedDisk& disk : survey_.disks) {
    if (IsRemoved(survey_.registry, disk.server_id) && !erased_.contains(disk.server_id)) {
      disks.push_back(disk);
    }
  }
  return disks;
}

// A disk that returns gets the keys again, like any that lacks them.
void DiskKeeper::EraseRemovedDisks() {
  {
    absl::MutexLock lock(&mu_);
    std::erase_if(erased_, [this](const std::string& id) ABSL_NO_THREAD_SAFETY_ANALYSIS {
      return !IsRemoved(survey_.registry, id);
    });
  }
  for (const SurveyedDisk& disk : ListUnerasedDisks()) {
    const auto is_here = [&](const auto& other) { return other.path == disk.path; };
    const auto is_survivor = [](const NodeDisk& other) {
      return other.metadata == NodeDisk::Metadata::kCurrent;
    };
    if (absl::c_any_of(Describe().disks, is_here) ||
        absl::c_none_of(DescribeAll().disks, is_survivor)) {
      continue;
    }
    const std::unique_ptr<FileSystem> fs = mirror_.MakeTimedView();
    // The path may by now be an empty mount point, or lead to another disk.
    const bool is_there = absl::c_any_of(mirror_.states(), is_here) && !mirror_.Hangs(disk.path) &&
                          HoldsOneOfServers({disk.server_id})(*fs, disk.path);
    const absl::Status erased = is_there ? EraseKeysAndBackups(*fs, disk.path) : absl::OkStatus();
    if (!erased.ok()) {
      if (std::exchange(logged_refusals_[disk.server_id], erased.ToString()) != erased.ToString()) {
        LogWarning("ballastd.keys_not_erased", {{"disk", disk.path}, {"error", erased.message()}});
      }
      if (disk.problem.ok() || ReasonOf(disk.problem) == v1::REASON_UNKNOWN_SERVER) continue;
    }
    absl::MutexLock lock(&mu_);
    erased_.insert(disk.server_id);
  }
}

// The server of a removed disk ends by itself. It is started again after `ballast disk undrain`.
void DiskKeeper::RestartReturnedServers() {
  std::map<size_t, SurveyedDisk> returned;
  absl::ReleasableMutexLock lock(&mu_);
  for (size_t i = 0; i < running_.size() && !stopping_; ++i) {
    SurveyedDisk& disk = survey_.disks[i];
    if (running_[i].server != nullptr || IsRemoved(survey_.registry, disk.server_id)) continue;
    if (ReasonOf(disk.problem) == v1::REASON_UNKNOWN_SERVER) disk.problem = absl::OkStatus();
    if (disk.problem.ok() && !disk.server_id.empty()) returned[i] = disk;
  }
  lock.Release();
  for (const auto& [index, disk] : returned) {
    const std::string directory = JoinPath(disk.path, "chunkserver");
    const bool is_there =
        chunkserver::ServerIdentity::Peek(fs_, directory).server_id == disk.server_id;
    const absl::Status started = is_there ? StartServer(index, disk) : mirror::DiskGone();
    if (!started.ok()) OnFailure(index, started);
  }
}

// A disk that the operator left out of the command is not awaited, and an empty replacement is not recognized.
std::map<std::string, ReturnWatch::Recognize> DiskKeeper::ListAwaitedDisks() const {
  std::map<std::string, ReturnWatch::Recognize> awaited;
  absl::ReaderMutexLock lock(&mu_);
  if (stopping_) return awaited;
  for (size_t i = 0; i < running_.size(); ++i) {
    const SurveyedDisk& disk = survey_.disks[i];
    if (running_[i].server != nullptr || disk.problem.ok() || NeedsOperator(disk.problem)) continue;
    std::set<std::string> ids = survey_.ServerIds();
    for (const v1::RegisteredServer& server : survey_.registry.servers()) {
      ids.insert(server.server_id());
      if (server.state() == v1::SERVER_STATE_REMOVED) ids.erase(server.server_id());
    }
    awaited[disk.path] = HoldsOneOfServers(std::move(ids));
    if (disk.server_id.empty() && (disk.content == SurveyedDisk::Content::kEmpty ||
                                   disk.content == SurveyedDisk::Content::kReplacement)) {
      // The start took it for a new disk, and failed to format it. The earlier one may also return.
      awaited[disk.path] = [device = running_[i].device, holds = awaited[disk.path]](
                               FileSystem& fs, const std::string& path) {
        const absl::StatusOr<SpaceInfo> space = fs.Space(path);
        return (space.ok() && space->device == device) || holds(fs, path);
      };
    }
  }
  const std::vector<std::string> working = survey_.UsablePaths();
  for (const auto& [id, added] : absent_) {
    if (survey_.Has(added) || IsRemoved(survey_.registry, id)) continue;
    // By the rule of the start, so that a copy of a store does not take a disk of its original.
    awaited[added] = [working, holds = HoldsOneOfServers({id})](FileSystem& fs,
                                                                const std::string& path) {
      return holds(fs, path) && absl::c_linear_search(backup::FindAddedDisks(fs, working), path);
    };
  }
  for (const mirror::MetadataDirectory& directory : survey_.metadata) {
    if (!directory.problem.ok() && directory.place.use == mirror::Use::kMetadata) {
      awaited[directory.place.path] = HoldsRecordOfItsPath;
    }
  }
  // A probe's thread could wait uninterruptibly there, and keep the process from exiting.
  for (const std::string& path : survey_.host_view.hung) {
    if (survey_.host_view.still_hangs(path)) awaited.erase(path);
  }
  return awaited;
}

// With the checks of `ballast disk add`.
void DiskKeeper::TakeBackReturnedDisks() {
  for (const std::string& path : return_watch_.Poll(ListAwaitedDisks())) {
    v1::AddDiskRequest request;
    request.set_path(path);
    const absl::Status status = Add(request, /*named=*/false).status();
    if (status.ok()) {
      taken_back_.insert(path);
      continue;
    }
    const std::string error(status.message());
    if (std::exchange(logged_refusals_[path], error) != error) {
      LogError("ballastd.disk_not_added", {{"disk", path}, {"error", error}});
    }
    absl::MutexLock lock(&mu_);
    const size_t index = IndexOf(survey_, path);
    if (index < running_.size() && running_[index].server == nullptr) {
      survey_.disks[index].problem = absl::FailedPreconditionError(error);
    }
  }
}

// The directories that hold metadata and have no chunk server.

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

grpc::ServerUnaryReactor* DiskService::AddDisk(grpc::CallbackServerContext* context,
                                               const v1::AddDiskRequest* request,
                                               v1::AddDiskResponse* response) {
  const std::string cluster_id = keeper_.cluster_id();
  if (cluster_id.empty())
    return FinishNow(context, absl::UnavailableError("the machine is starting"));
  if (const absl::Status admitted = CheckClusterId(*context, cluster_id); !admitted.ok()) {
    return FinishNow(context, admitted);
  }
  grpc::ServerUnaryReactor* const reactor = context->DefaultReactor();
  UnaryAnswer answer(reactor, absl::UnavailableError("the machine is stopping"));
  keeper_.AddDisk(*request, /*named=*/false,
                  [answer = std::move(answer),
                   response](const absl::StatusOr<v1::AddDiskResponse>& added) mutable {
                    if (added.ok()) *response = *added;
                    answer.Finish(added.status());
                  });
  return reactor;
}

}  // namespace ballast::standalone
