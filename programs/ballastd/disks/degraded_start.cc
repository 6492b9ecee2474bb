// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/disks/degraded_start.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/mirror/copy_check.h"
#include "common/mirror/record.h"
#include "common/mirror/start_proof.h"
#include "programs/ballastd/disks/disk_entries.h"
#include "programs/ballastd/membership/enrollment.h"
#include "programs/ballastd/process/host_memory.h"
#include "programs/ballastd/process/pending_mounts.h"

namespace ballast::standalone {
namespace {

constexpr char kWasDisk[] = " was a disk of this store and is missing";

// Empty if nothing is missing.
std::string DescribeMissing(const Survey& survey, const std::set<std::string>& missing) {
  const std::vector<std::string>& hung = survey.host_view.hung;
  if (!hung.empty()) return absl::StrCat(hung.front(), " ", WhyUnresponsive(hung.front()));
  if (!missing.empty()) return *missing.begin() + kWasDisk;
  for (const mirror::MetadataDirectory& directory : survey.metadata) {
    if (!absl::IsNotFound(directory.problem)) continue;
    return absl::StrCat(directory.place.path,
                        " was a metadata directory of this store and is missing (",
                        directory.problem.message(), ")");
  }
  return "";
}

constexpr uint64_t kRoundsPerWitnessCheck = 10;

std::string SecurityDirectoryOn(const std::string& disk) {
  return JoinPath(disk, security::kSecurityDirectoryName);
}

bool HasOrGetsMetadata(const mirror::DiskState& disk) {
  return disk.role == mirror::Role::kMember || disk.role == mirror::Role::kSyncing;
}

}  // namespace

absl::StatusOr<HostView> ConsultHost(const std::vector<std::string>& directories,
                                     const DiskProbe& probe, bool degraded) {
  std::vector<std::string> paths;
  for (const std::string& directory : directories) {
    ASSIGN_OR_RETURN(paths.emplace_back(), AbsolutePath(directory));
  }
  const auto memory = std::make_shared<HostMemory>(paths, probe.hung());
  RETURN_IF_ERROR(memory->CheckStoreIsHere(degraded));
  return HostView{
      .record = memory->record(),
      .unmounted = memory->FindUnmounted(),
      .hung = probe.hung(),
      .still_hangs = [&probe](const std::string& path) { return probe.StillHangs(path); },
      .witness =
          [memory, degraded](const auto& next, const auto& disks) {
            const absl::Status status = memory->OnEpoch(next, disks);
            return degraded ? absl::OkStatus() : status;
          }};
}

std::vector<std::string> FindUnnamedDisks(FileSystem& fs, const std::vector<std::string>& named,
                                          const DiskProbe& probe) {
  if (absl::c_any_of(named, IsExistingDisk)) return backup::FindAddedDisks(fs, named);
  std::vector<std::string> paths;
  paths.reserve(named.size());
  for (const std::string& disk : named) paths.push_back(AbsolutePath(disk).value_or(disk));
  const std::vector<std::string> others = HostMemory(paths, probe.hung()).FindOthers();
  std::vector<std::string> added;
  for (const auto& [server_id, path] : backup::ReadAddedDisks(fs, others)) {
    if (absl::c_linear_search(others, path) && !absl::c_linear_search(added, path)) {
      added.push_back(path);
    }
  }
  absl::c_copy(backup::FindAddedDisks(fs, added), std::back_inserter(added));
  absl::c_sort(added);
  return added;
}

std::string FindHostDirectory(const DiskProbe& probe) {
  const HostMemory memory(probe.responding(), probe.hung());
  return memory.file().empty() ? "" : ParentPath(memory.file());
}

absl::Status CheckStartWithout(const std::vector<std::string>& responding,
                               const std::vector<std::string>& hung, bool degraded) {
  FileSystem& fs = PosixFileSystem();
  Survey survey;
  bool has_metadata = false;
  for (const std::string& path : responding) {
    survey.disks.emplace_back().path = path;
    has_metadata |= mirror::ReadRecord(fs, path).ok() &&
                    fs.Exists(JoinPath(path, "master/identity")).value_or(false);
  }
  if (!has_metadata) return absl::FailedPreconditionError("no other disk has the metadata");
  if (degraded) return absl::OkStatus();
  survey.host_view.record = HostMemory(responding, hung).record();
  survey.host_view.hung = hung;
  return CheckMetadataIsNewest(fs, survey, {hung.begin(), hung.end()});
}

absl::Status DiskMissing(const std::string& path) {
  return absl::FailedPreconditionError(
      absl::StrCat(path, kWasDisk,
                   ": mount and specify it (in a copy of the store, its copy and never the "
                   "original), or use --degraded to start without it"));
}

absl::Status CheckPlaceIsNotRemoved(const v1::Registry& registry, const std::string& path) {
  SurveyedDisk empty;
  empty.path = path;
  const v1::RegisteredServer* const last = FindServer(registry, empty);
  if (last == nullptr || last->state() != v1::SERVER_STATE_REMOVED) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the disk there was removed; leave the path out, or to use a new disk, run: "
                   "ballast disk add ",
                   ShellWord(path)));
}

absl::Status CheckMetadataIsNewest(FileSystem& fs, const Survey& survey,
                                   const std::set<std::string>& missing) {
  std::map<std::string, bool> readable;
  for (const SurveyedDisk& disk : survey.disks) readable[disk.path] = disk.problem.ok();
  for (const auto& one : survey.metadata) readable[one.place.path] = one.problem.ok();
  for (const std::string& path : missing) readable.emplace(path, false);
  std::vector<mirror::Finding> findings;
  for (const auto& [path, is_readable] : readable) {
    findings.emplace_back().path = path;
    if (!is_readable) continue;
    ASSIGN_OR_RETURN(findings.back(), mirror::InspectDisk(fs, path));
  }
  const std::string what = DescribeMissing(survey, missing);
  const absl::Status ranked = mirror::RankCopies(findings).status();
  if (!ranked.ok()) {
    if (what.empty()) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat(
        what, "; ", ranked.message(), ". If it is lost for good, --degraded can use a stale copy"));
  }
  const absl::Status proof = mirror::ProveNewest(findings, survey.host_view.record);
  if (proof.ok()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat(what, what.empty() ? "" : "; ", proof.message(),
                   ". Bring that disk back, or use --degraded to start without it and lose any "
                   "writes that only it has"));
}

std::vector<SurvivorState::Need> SurvivorState::ListNeeds() {
  using security::SecurityPart;
  const auto has = [this](SecurityPart part) {
    return [this, part](const std::string& disk) {
      return security_.IsCurrent(SecurityDirectoryOn(disk), part);
    };
  };
  const auto refresh = [this](SecurityPart part) {
    return [this, part](const std::string& disk) {
      return security_.Refresh(*fs_, SecurityDirectoryOn(disk), part);
    };
  };
  const auto has_sealing_keys = [this, has](const std::string& disk) {
    const security::StoredSecurity stored = security_.Get();
    const bool only_others_have_them = stored.sealing_key.empty() && KnowsOtherNodes(stored);
    return !only_others_have_them && has(SecurityPart::kSealingKeys)(disk);
  };
  return {
      {"the sealing keys", has_sealing_keys, refresh(SecurityPart::kSealingKeys)},
      {"the machine's credentials", has(SecurityPart::kCredentials),
       refresh(SecurityPart::kCredentials)},
      {"the node record", has(SecurityPart::kState), refresh(SecurityPart::kState)},
      {"the list of added disks", [this](const std::string& disk) { return HasAddedDisks(disk); },
       [this](const std::string& disk) { return RefreshAddedDisks(disk); }},
  };
}

SurvivorState::SurvivorState(mirror::Mirror& mirror, security::SecurityStore& security)
    : mirror_(mirror),
      security_(security),
      fs_(mirror.MakeTimedView()),
      security_fs_(mirror.MakeTimedView()),
      needs_(ListNeeds()) {}

SurvivorState::~SurvivorState() { security_.SetDisks(std::nullopt); }

void SurvivorState::SetWanted(Wanted wanted) {
  absl::MutexLock lock(&mu_);
  wanted_ = std::move(wanted);
}

void SurvivorState::Refresh(Scope scope) {
  // Not earlier: the start also writes to new disks, which have no record yet.
  if (rounds_ == 0) {
    const auto check_present = [this](const std::string& directory) {
      return CheckPresent(*security_fs_, ParentPath(directory));
    };
    const auto is_required = [this](const std::string& directory) {
      return HasOrGetsMetadata(StateOf(ParentPath(directory)));
    };
    security_.SetDisks(
        security::SecurityStore::Disks{security_fs_.get(), check_present, is_required});
  }
  if (scope == Scope::kRoutine && rounds_++ % kRoundsPerWitnessCheck == 0) scope = Scope::kAll;
  for (const mirror::DiskState& disk : mirror_.states()) {
    const bool usable = IsWanted(disk.path) && disk.role != mirror::Role::kOut;
    absl::ReleasableMutexLock lock(&mu_);
    if (!usable) unverified_.insert(disk.path);
    const bool due = scope == Scope::kAll || unverified_.contains(disk.path) ||
                     (scope == Scope::kRoutine && HasOrGetsMetadata(disk));
    lock.Release();
    if (usable && (due || !Lacks(disk.path).empty())) RefreshDisk(disk.path);
  }
}

void SurvivorState::RefreshDisk(const std::string& disk) {
  absl::Status failure;
  for (const Need& need : needs_) failure.Update(need.refresh(disk));
  const std::vector<std::string> lacks = Lacks(disk);
  const std::string error(lacks.empty() ? "" : failure.message());
  if (std::exchange(logged_errors_[disk], error) != error && !error.empty()) {
    LogWarning("ballastd.disk_incomplete",
               {{"disk", disk}, {"lacks", absl::StrJoin(lacks, ", ")}, {"error", error}});
  }
  absl::MutexLock lock(&mu_);
  if (failure.ok()) unverified_.erase(disk);
}

void SurvivorState::DropCaches() {
  for (const mirror::DiskState& disk : mirror_.states()) {
    if (disk.role == mirror::Role::kOut) continue;
    const std::string directory = SecurityDirectoryOn(disk.path);
    std::vector<std::string> paths = ListOrNone(*fs_, directory);
    for (std::string& name : paths) name = JoinPath(directory, name);
    paths.push_back(JoinPath(disk.path, backup::kAddedDisksName));
    for (const std::string& path : paths) {
      if (const auto file = fs_->Open(path, OpenMode::kRead); file.ok()) (*file)->DropCached();
    }
  }
}

bool SurvivorState::IsWanted(const std::string& disk) const {
  absl::MutexLock lock(&mu_);
  return wanted_.contains(disk);
}

std::vector<std::string> SurvivorState::Lacks(const std::string& disk) const {
  std::vector<std::string> names;
  if (!IsWanted(disk)) return names;
  for (const Need& need : needs_) {
    if (!need.is_current(disk)) names.push_back(need.name);
  }
  return names;
}

void SurvivorState::Describe(NodeDisk& disk) const {
  absl::ReleasableMutexLock lock(&mu_);
  const bool unverified = wanted_.contains(disk.path) && unverified_.contains(disk.path);
  lock.Release();
  disk.lacks = Lacks(disk.path);
  if (disk.metadata == NodeDisk::Metadata::kCurrent && (unverified || !disk.lacks.empty())) {
    disk.metadata = NodeDisk::Metadata::kSyncing;
  }
}

void SurvivorState::Restrict(mirror::Goal& goal) const {
  const std::vector<mirror::DiskState> disks = mirror_.states();
  const auto complete = absl::c_count_if(disks, [&](const mirror::DiskState& disk) {
    return disk.role != mirror::Role::kOut && !goal.intents.contains(disk.path) &&
           Lacks(disk.path).empty();
  });
  // A copy that exists is given up only for one on a complete disk.
  const bool can_move = std::cmp_greater_equal(complete, std::max(goal.replicas, 2U));
  for (const mirror::DiskState& disk : disks) {
    if (Lacks(disk.path).empty() || (disk.role == mirror::Role::kMember && !can_move)) continue;
    // Unlike a draining disk, it keeps a stale copy until two others are current.
    if (goal.intents.emplace(disk.path, mirror::Intent::kAvoid).second) {
      goal.replicas = std::max(goal.replicas, 2U);
    }
  }
}

mirror::DiskState SurvivorState::StateOf(const std::string& disk) const {
  for (const mirror::DiskState& state : mirror_.states()) {
    if (state.path == disk && IsWanted(disk)) return state;
  }
  return {};
}

// Keys must not be written below an empty mount point, or to another disk that was mounted there.
absl::Status SurvivorState::CheckPresent(FileSystem& fs, const std::string& disk) const {
  const mirror::DiskState state = StateOf(disk);
  if (state.role == mirror::Role::kOut)
    return absl::FailedPreconditionError(disk + " is not in use");
  ASSIGN_OR_RETURN(const mirror::StoredRecord stored, mirror::ReadRecord(fs, disk));
  if (stored.record.Find(state.epoch) != nullptr) return absl::OkStatus();
  return absl::FailedPreconditionError(disk + " was replaced by another disk");
}

bool SurvivorState::HasAddedDisks(const std::string& disk) const {
  absl::MutexLock lock(&mu_);
  const auto wanted = wanted_.find(disk);
  const auto stored = stored_.find(disk);
  if (wanted == wanted_.end() || wanted->second.empty()) return true;
  return stored != stored_.end() && absl::c_includes(stored->second, wanted->second);
}

absl::Status SurvivorState::RefreshAddedDisks(const std::string& disk) {
  const backup::AddedDisks found = backup::ReadAddedDisks(*fs_, {disk});
  absl::ReleasableMutexLock reading(&mu_);
  const backup::AddedDisks wanted = wanted_.at(disk);
  reading.Release();
  absl::Status status;
  if (found != wanted) {
    RETURN_IF_ERROR(CheckPresent(*fs_, disk));
    status = backup::WriteAddedDisks(*fs_, disk, wanted);
  }
  absl::MutexLock lock(&mu_);
  stored_[disk] = status.ok() ? wanted : found;
  return status;
}

}  // namespace ballast::standalone
