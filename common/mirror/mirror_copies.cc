// SPDX-License-Identifier: Apache-2.0
// Adding, replacing and deleting copies while the store runs.
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/mirror/copy_replacement.h"
#include "common/mirror/layout.h"
#include "common/mirror/mirror.h"

namespace ballast::mirror {
namespace {

// Writers pause for the last pass of a copy once a pass is this short.
constexpr uint64_t kShortPassBytes = MiB(4);

void DropCachedCopy(FileSystem& fs, const std::string& disk) {
  const auto drop = [&fs](const std::string& path) {
    const auto file = fs.Open(path, OpenMode::kRead);
    if (file.ok()) (*file)->DropCached();
  };
  for (const char* service : kServices) {
    drop(JoinPath(JoinPath(disk, service), "identity"));
    for (const char* part : {"log/wal", "log/snapshot"}) {
      const std::string directory = JoinPath(JoinPath(disk, service), part);
      for (const std::string& name : fs.List(directory).value_or(std::vector<std::string>())) {
        drop(JoinPath(directory, name));
      }
    }
  }
}

size_t DedicatedCount(const DiskSet& disks) {
  return absl::c_count_if(disks.record().places,
                          [](const Place& one) { return one.use == Use::kMetadata; });
}

// Whether `path` is a data disk, and a metadata directory has the metadata, as was asked for.
bool HasMovedOff(const DiskSet& disks, const std::string& path) {
  const Record record = disks.record();
  return record.UseOf(path) == Use::kData && absl::c_any_of(disks.members(), [&](size_t member) {
           return record.UseOf(disks.path(member)) == Use::kMetadata;
         });
}

}  // namespace

std::vector<Candidate> Mirror::Candidates(const Goal& goal) const {
  const std::vector<DiskState> states = disks_.states();
  const Record record = disks_.record();
  std::vector<Candidate> candidates;
  for (size_t i = 0; i < states.size(); ++i) {
    if (states[i].role == Role::kMember && !states[i].problem.ok()) return {};
    const Use use = record.UseOf(states[i].path);
    const Intent otherwise = use == Use::kLeaving ? Intent::kVacate : Intent::kUse;
    const auto intent = goal.intents.find(states[i].path);
    SpaceInfo space = care_[i].space;
    if (states[i].role == Role::kWitness && care_[i].keeps_stale) {
      space.free_bytes += care_[i].reusable_bytes;
    }
    candidates.push_back({.member = states[i].role == Role::kMember,
                          .usable = states[i].role != Role::kOut,
                          .intent = intent == goal.intents.end() ? otherwise : intent->second,
                          .space = space,
                          .dedicated = use == Use::kMetadata});
  }
  return candidates;
}

std::vector<size_t> Mirror::StaleWitnesses() const {
  const std::vector<DiskState> states = disks_.states();
  std::vector<size_t> stale;
  for (size_t i = 0; i < states.size(); ++i) {
    if (states[i].role == Role::kWitness && care_[i].keeps_stale) stale.push_back(i);
  }
  return stale;
}

void Mirror::MeasureCopies() {
  const std::string& source = disks_.path(disks_.members().front());
  copy_bytes_ = MeasureCopy(*timed_, source);
  for (const size_t disk : StaleWitnesses()) {
    care_[disk].reusable_bytes = MeasureReusable(*timed_, source, disks_.path(disk));
  }
}

std::optional<Step> Mirror::NextStep(const Goal& goal) {
  return PlanStep(Candidates(goal), goal.replicas, copy_bytes_, DedicatedCount(disks_));
}

absl::Status Mirror::AddCopy(size_t disk) {
  const size_t source = disks_.members().front();
  disks_.SetRole(disk, Role::kSyncing);
  const absl::Cleanup untrack = [this] { files_.TakeChanges(/*keep_tracking=*/false); };
  ASSIGN_OR_RETURN(CopyPass pass, BeginCopy(*timed_, disks_.path(source), disks_.path(disk)));
  RETURN_IF_ERROR(ClaimCopy(*timed_, pass.to, care_[disk].locks));
  for (int passes = 0; passes < kPassesMax; ++passes) {
    pass.changes = files_.TakeChanges(/*keep_tracking=*/true);
    ASSIGN_OR_RETURN(const uint64_t bytes, RunCopyPass(*timed_, pass, stop_));
    if (bytes <= kShortPassBytes) break;
  }
  RETURN_IF_ERROR(CompleteCopy(source, disk, pass));
  // If it was dropped meanwhile, its record may still be that of a witness.
  const DiskState state = disks_.states()[disk];
  if (state.role != Role::kMember) return state.problem;
  if (pass.staged) LogDiscarded(disk);
  return ReleaseCopy(*timed_, pass.to);
}

absl::Status Mirror::CompleteCopy(size_t source, size_t disk, CopyPass pass) {
  absl::MutexLock pause(&files_.gate());
  pass.changes = files_.TakeChanges(/*keep_tracking=*/false);
  pass.last = true;
  RETURN_IF_ERROR(RunCopyPass(*timed_, pass, stop_).status());
  // A source that was dropped, or is being emptied, has not delivered everything. A log without its
  // last segment looks intact.
  absl::Status incomplete =
      absl::UnavailableError(absl::StrCat(pass.from, " failed while it was being copied"));
  const std::vector<size_t> members = disks_.members();
  const auto has_arrived = [&](const std::string& segment) {
    return timed_->Exists(pass.Target(segment)).value_or(false);
  };
  if (!absl::c_linear_search(members, source) ||
      !absl::c_all_of(files_.OpenSegments(), has_arrived)) {
    return incomplete;
  }
  RETURN_IF_ERROR(FinishCopy(*timed_, pass));
  for (const size_t member : members) {
    if (!CheckHasFilesOf(*timed_, pass.to, disks_.path(member)).ok()) return incomplete;
  }
  files_.CloseFiles(disk);
  disks_.SetRole(disk, Role::kMember);
  return disks_.Commit();
}

absl::Status Mirror::GiveUpCopy(size_t disk, const Goal& goal) {
  if (!IsReplaced(Candidates(goal), disk, goal.replicas, DedicatedCount(disks_))) {
    RETURN_IF_ERROR(KeepCopy(*timed_, disks_.path(disk), disks_.record().epoch));
  }
  RETURN_IF_ERROR(disks_.Retire(disk));
  return Admit(disk);
}

void Mirror::ReviewStaleCopies(const Goal& goal) {
  std::map<std::string, uint64_t> missing;
  for (const size_t disk : StaleWitnesses()) {
    if (stop_ || NextStep(goal).has_value()) break;
    const std::string& path = disks_.path(disk);
    const auto kept = KeptEpoch(*timed_, path);
    const bool given_up = kept.ok() && !kept->has_value();  // by the operator
    const auto unneeded = [&] {
      return given_up || IsReplaced(Candidates(goal), disk, goal.replicas, DedicatedCount(disks_));
    };
    // Verify reads a sole member through the cache, from which a new copy could still be made.
    const std::vector<size_t> members = disks_.members();
    if (members.size() == 1 && verified_ != false && !given_up && unneeded()) {
      DropCachedCopy(*timed_, disks_.path(members.front()));
      verified_.reset();
    }
    // The verification may drop a member.
    if (unneeded() && Verify() && disks_.Commit().ok() && unneeded()) {
      LogDiscarded(disk);
      absl::Status removed = ReleaseCopy(*timed_, path);
      if (removed.ok()) removed = RemoveCopy(*timed_, path);
      if (!removed.ok()) disks_.Drop(disk, removed);
      care_[disk].keeps_stale = false;
      continue;
    }
    const uint64_t needed = SpaceForCopy(care_[disk].space, copy_bytes_);
    const uint64_t available = care_[disk].space.free_bytes + care_[disk].reusable_bytes;
    if (needed > available) missing[path] = needed - available;
  }
  absl::MutexLock lock(&mu_);
  missing_space_ = std::move(missing);
}

void Mirror::LogDiscarded(size_t disk) const {
  const std::string& path = disks_.path(disk);
  Log(HasMovedOff(disks_, path) ? LogLevel::kInfo : LogLevel::kWarning, "mirror.copy_discarded",
      {{"disk", path}});
}

}  // namespace ballast::mirror
