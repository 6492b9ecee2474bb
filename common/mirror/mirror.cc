// SPDX-License-Identifier: Apache-2.0
#include "common/mirror/mirror.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/files/private_files.h"
#include "common/mirror/copy_check.h"
#include "common/mirror/layout.h"
#include "common/mirror/tree_copy.h"
#include "common/raft/storage/member_folder.h"

namespace ballast::mirror {
namespace {

constexpr uint32_t kBackoffDoublingsMax = 9;
// For what is too expensive to do in every round.
constexpr uint64_t kRoundsPerRefresh = 60;

absl::Status HasDiverged() {
  return absl::FailedPreconditionError(
      "its metadata has diverged from the store's and was left unchanged; empty the disk to use "
      "it again");
}

absl::Status CheckReplaceable(const Record& current, const Finding& found) {
  return !found.record.has_value() || Covers(current, found) ? absl::OkStatus() : HasDiverged();
}

absl::Status UnknownAge() {
  return absl::DataLossError(
      "it holds metadata of unknown age, because its file 'mirror' is missing or damaged; move "
      "'master' and 'shardctl' out of it");
}

}  // namespace

Mirror::Mirror(FileSystem& fs, const MirrorOptions& options, std::vector<DiskState> states,
               Record record, std::vector<Care> care)
    : care_(std::move(care)),
      disks_(fs, std::move(states), std::move(record), options.seed, options.timeout),
      timed_(MakeTimedFileSystem(disks_)),
      files_(disks_, options.disks.size() == 1 ? options.disks.front() : "DISK") {}

absl::Status Mirror::LockCopy(FileSystem& fs, const std::string& disk, Locks& locks) {
  for (const char* service : kServices) {
    const std::string directory = JoinPath(disk, service);
    if (locks.contains(directory) || !fs.Exists(directory).value_or(false)) continue;
    auto lock = fs.Lock(JoinPath(directory, "lock"));
    if (absl::IsFailedPrecondition(lock.status())) {
      return absl::FailedPreconditionError(
          absl::StrCat("another process is using the directory ", directory));
    }
    RETURN_IF_ERROR(lock.status());
    locks[directory] = *std::move(lock);
  }
  return absl::OkStatus();
}

absl::Status Mirror::ClaimCopy(FileSystem& fs, const std::string& disk, Locks& locks) {
  for (const char* service : kServices) {
    const std::string directory = JoinPath(disk, service);
    const std::string marker = JoinPath(directory, kMirroredMarker);
    RETURN_IF_ERROR(EnsureDirectory(fs, directory));
    ASSIGN_OR_RETURN(const bool detached, fs.Exists(JoinPath(directory, kDetachedMarker)));
    RETURN_IF_ERROR(detached ? fs.Rename(JoinPath(directory, kDetachedMarker), marker)
                             : fs.Open(marker, OpenMode::kCreate).status());
    RETURN_IF_ERROR(fs.SyncDir(directory));
  }
  return LockCopy(fs, disk, locks);
}

void Mirror::Maintain(const Goal& goal) {
  const bool refresh = rounds_++ % kRoundsPerRefresh == 0;
  const bool damaged = verified_ == false;
  if (!damaged || refresh) verified_.reset();
  if (damaged) Verify();  // a snapshot replaces the damaged files
  AdmitDisks();
  Probe();
  if (refresh || !StaleWitnesses().empty() || NextStep(goal).has_value()) MeasureCopies();
  // The bound ends a round in which free space keeps changing the plan.
  for (size_t steps = 0; steps < 2 * disks_.size() && !stop_ && disks_.Commit().ok(); ++steps) {
    const std::optional<Step> step = NextStep(goal);
    if (!step.has_value()) break;
    // Damage must neither be copied nor be left as the only version.
    if (!Verify()) break;
    if (NextStep(goal) != step) continue;
    const absl::Status done = step->add ? AddCopy(step->disk) : GiveUpCopy(step->disk, goal);
    if (done.ok() && step->add) {
      LogInfo("mirror.copy_added", {{"disk", disks_.path(step->disk)}});
      verified_.reset();  // the new copy has not been read
    }
    if (!done.ok() && !stop_) disks_.Drop(step->disk, done);
    Probe();
  }
  ReviewStaleCopies(goal);
  ForgetVacated();
}

void Mirror::ForgetVacated() {
  const Record record = disks_.record();
  const std::vector<DiskState> states = disks_.states();
  for (size_t i = 0; i < states.size() && !stop_; ++i) {
    if (states[i].role != Role::kWitness || record.UseOf(states[i].path) != Use::kLeaving) continue;
    if (care_[i].keeps_stale) continue;
    if (!disks_.Commit().ok()) return;
    // A crash can leave a witness with the empty directories of a copy.
    absl::Status emptied = RemoveCopy(*timed_, states[i].path);
    if (emptied.ok()) emptied = disks_.Forget(i);
    if (!emptied.ok()) disks_.Drop(i, emptied);
    care_[i].forgotten = emptied.ok();
    disks_.Commit().IgnoreError();  // repeated by the next write
  }
}

absl::Status Mirror::CheckAddable(const std::string& path) const {
  ASSIGN_OR_RETURN(const Finding found, InspectDisk(disks_.fs(), path));
  if (!found.record.has_value() && found.has_metadata) return UnknownAge();
  return CheckReplaceable(disks_.record(), found);
}

absl::Status Mirror::AddDisk(const std::string& path) {
  Probe();  // a disk that has just been replaced may still count as a member
  size_t disk = 0;
  while (disk < disks_.size() && disks_.path(disk) != path) ++disk;
  if (disk == disks_.size()) {
    RETURN_IF_ERROR(disks_.Add(path).status());
    care_.emplace_back();
  }
  if (const DiskState state = disks_.states()[disk]; state.role != Role::kOut) return state.problem;
  // With the gate, only an operation that was abandoned can still be running.
  if (absl::MutexLock drained(&files_.gate()); disks_.busy(disk)) {
    return absl::UnavailableError("an operation on the previous disk has not returned yet");
  }
  care_[disk] = Care();
  disks_.Reset(disk);
  const absl::StatusOr<Finding> found = InspectDisk(*timed_, path);
  care_[disk].unrecorded = found.ok() && !found->has_metadata;
  if (absl::Status admitted = Admit(disk); !admitted.ok()) {
    care_[disk].unrecorded = false;
    disks_.Drop(disk, admitted);
    return admitted;
  }
  return disks_.Commit();
}

void Mirror::Probe() {
  const std::vector<DiskState> states = disks_.states();
  std::vector<size_t> probed;
  for (size_t i = 0; i < states.size(); ++i) {
    if (states[i].role != Role::kOut) probed.push_back(i);
  }
  const auto spaces = std::make_shared<std::vector<SpaceInfo>>(states.size());
  const auto results = disks_.Run(probed, [this, states, spaces](size_t i) -> absl::Status {
    const DiskState& disk = states[i];
    ASSIGN_OR_RETURN(const StoredRecord stored, disks_.ReadOwnRecord(i, disk.epoch));
    if (stored.damaged_slot >= 0) disks_.RequestEpoch();
    for (const char* service : kServices) {
      if (disk.role != Role::kMember) break;
      ASSIGN_OR_RETURN(const bool there,
                       disks_.fs().Exists(JoinPath(JoinPath(disk.path, service), "identity")));
      if (!there) return DiskGone();
    }
    ASSIGN_OR_RETURN((*spaces)[i], disks_.fs().Space(disk.path));
    return absl::OkStatus();
  });
  // If all members fail together, the fault is a shared one, and none of them is the better copy.
  bool any_member_works = false;
  for (size_t i = 0; i < probed.size(); ++i) {
    any_member_works |= results[i].ok() && states[probed[i]].role == Role::kMember;
  }
  for (size_t i = 0; i < probed.size(); ++i) {
    if (IsShortage(results[i])) continue;
    if (results[i].ok()) care_[probed[i]].space = (*spaces)[probed[i]];
    if (!results[i].ok() && any_member_works) {
      disks_.Drop(probed[i], results[i]);
    } else {
      disks_.SetProblem(probed[i], results[i]);
    }
  }
}

void Mirror::AdmitDisks() {
  const std::vector<DiskState> states = disks_.states();
  for (size_t i = 0; i < states.size() && !stop_; ++i) {
    if (states[i].role != Role::kOut || disks_.busy(i) || care_[i].forgotten) continue;
    Care& care = care_[i];
    if (!states[i].problem.ok()) {
      files_.CloseFiles(i);  // so that the disk can be unmounted
      care.locks.clear();
      if (care.retry_in == 0) care.retry_in = 2U << std::min(care.failures, kBackoffDoublingsMax);
      if (--care.retry_in > 0) continue;
    }
    if (const absl::Status admitted = Admit(i); !admitted.ok()) {
      disks_.Drop(i, admitted);
      care.unrecorded &= IsShortage(admitted);  // what was seen at the start may be wrong
    } else if (!states[i].problem.ok()) {
      ++care.failures;  // a disk that keeps failing and returning is retried less and less often
    }
  }
}

absl::Status Mirror::Admit(size_t disk) {
  if (disks_.states()[disk].role != Role::kOut) return absl::OkStatus();  // the last member
  {
    absl::MutexLock drained(&files_.gate());  // no operation still counts the disk as a member
  }
  files_.CloseFiles(disk);
  const std::string& path = disks_.path(disk);
  Care& care = care_[disk];
  const absl::Cleanup unlock = [&care] { care.locks.clear(); };
  RETURN_IF_ERROR(LockCopy(*timed_, path, care.locks));
  ASSIGN_OR_RETURN(const Finding found, InspectDisk(*timed_, path));
  RETURN_IF_ERROR(CheckReplaceable(disks_.record(), found));
  if (!found.record.has_value() && !care.unrecorded) {
    return found.has_metadata ? UnknownAge() : DiskGone();
  }
  if (found.has_metadata && !Verify()) {
    return absl::UnavailableError("its stale metadata is kept until the current copy is verified");
  }
  RETURN_IF_ERROR(SettleCopy(*timed_, path));
  RETURN_IF_ERROR(KeepCopyIfAny(*timed_, found));
  ASSIGN_OR_RETURN(const std::optional<uint64_t> kept, KeptEpoch(*timed_, path));
  if (kept.has_value() && found.detached) return HasDiverged();
  RETURN_IF_ERROR(disks_.MakeWitness(disk, found.record.has_value() ? found.record->epoch : 0));
  care.unrecorded = false;
  care.keeps_stale = kept.has_value();
  care.reusable_bytes = 0;
  if (care.keeps_stale) return absl::OkStatus();
  if (found.has_metadata) LogDiscarded(disk);
  return RemoveCopy(*timed_, path);
}

void Mirror::RepairMembers(const char* service) {
  const std::vector<size_t> members = disks_.members();
  if (members.size() < 2) return;
  std::vector<std::string> directories;
  directories.reserve(members.size());
  for (const size_t disk : members) directories.push_back(JoinPath(disks_.path(disk), service));
  const RepairResult result =
      RepairCopies(*timed_, directories,
                   {.gate = &files_.gate(),
                    .still_current = [&] { return disks_.members() == members; },
                    .stop = &stop_});
  for (size_t i = 0; i < members.size(); ++i) {
    if (!result.copies[i].ok()) disks_.Drop(members[i], result.copies[i]);
  }
}

// Copies of two different logs could not be merged after a crash, so only one disk takes part.
absl::Status Mirror::ReplaceMaster(
    absl::FunctionRef<absl::Status(FileSystem&, const std::string& directory)> format,
    absl::FunctionRef<void()> stop) {
  RepairMembers("shardctl");
  const size_t home = disks_.members().front();
  const std::string& disk = disks_.path(home);
  const std::string master = JoinPath(disk, "master");
  const std::string next = JoinPath(disk, kNextMasterName);
  RETURN_IF_ERROR(CheckCopy(home, "shardctl"));
  RETURN_IF_ERROR(SettleMaster(*timed_, disk));
  RETURN_IF_ERROR(format(*timed_, next));
  // Without the marker, a copy that loses its record would be taken for a restored one.
  RETURN_IF_ERROR(timed_->Open(JoinPath(next, kMirroredMarker), OpenMode::kCreate).status());
  RETURN_IF_ERROR(timed_->SyncDir(next));
  for (const size_t member : disks_.members()) {
    if (member == home) continue;
    RETURN_IF_ERROR(KeepCopy(*timed_, disks_.path(member), disks_.record().epoch));
    RETURN_IF_ERROR(disks_.Retire(member));
  }
  if (disks_.members() != std::vector<size_t>{home}) {
    return absl::UnavailableError(absl::StrCat(disk, " has failed"));
  }
  stop();
  // Positions in the new log say nothing about the copies of earlier epochs.
  disks_.RequestEpoch();
  RETURN_IF_ERROR(disks_.Commit());
  RETURN_IF_ERROR(ReplaceDirectory(*timed_, next, master, JoinPath(disk, kFormerMasterName)));
  care_[home].locks.erase(master);
  RETURN_IF_ERROR(SettleMaster(*timed_, disk));
  verified_.reset();
  Verify();  // ends a report of damage in the former directory
  return LockCopy(*timed_, disk, care_[home].locks);
}

absl::Status Mirror::RepairTable(const std::string& path, const store::TableFile& table) {
  const std::vector<size_t> members = disks_.members();
  std::vector<std::string> directories;
  directories.reserve(members.size());
  for (const size_t disk : members) directories.push_back(disks_.path(disk));
  const RepairResult result =
      RepairTableCopies(disks_.fs(), directories, path.substr(root().size() + 1), table,
                        {.gate = &files_.gate(),
                         .still_current = [&] { return disks_.members() == members; },
                         .stop = nullptr});
  for (size_t i = 0; i < members.size(); ++i) {
    if (!result.copies[i].ok()) disks_.Drop(members[i], result.copies[i]);
  }
  return result.unrepairable;
}

absl::Status Mirror::CheckCopy(size_t disk, const char* service) {
  const std::string directory = JoinPath(disks_.path(disk), service);
  // Files may change during an attempt. Each leaves fewer tables for the one that pauses writers.
  std::set<std::string> verified;
  absl::Status checked = CheckMember(*timed_, directory, verified);
  for (int passes = 1; !checked.ok() && !verified.empty() && passes < kPassesMax; ++passes) {
    checked = CheckMember(*timed_, directory, verified);
  }
  if (checked.ok()) return checked;
  absl::MutexLock pause(&files_.gate());
  return CheckMember(*timed_, directory, verified);
}

bool Mirror::Verify() {
  if (verified_.has_value()) return *verified_;
  for (const char* service : kServices) RepairMembers(service);
  std::map<size_t, absl::Status> failed;
  absl::Status checked;
  for (const size_t disk : disks_.members()) {
    checked = stop_ ? absl::UnavailableError("stopping") : absl::OkStatus();
    for (const char* service : kServices) {
      if (checked.ok()) checked = CheckCopy(disk, service);
    }
    if (IsShortage(checked)) return false;
    if (checked.ok()) break;
    failed[disk] = checked;
  }
  if (checked.ok()) {
    for (const auto& [disk, problem] : failed) disks_.Drop(disk, problem);
  } else {
    const std::optional<std::string> member = DamagedSnapshotOf(checked);
    checked = absl::DataLossError(absl::StrCat(
        "no copy of the metadata is intact; run 'ballast backup' before the store stops: ",
        checked.message()));
    if (member.has_value()) checked = WithDamagedSnapshot(checked, *member);
  }
  verified_ = checked.ok();
  absl::MutexLock lock(&mu_);
  damage_ = checked;
  return *verified_;
}

std::vector<DiskState> Mirror::states() const {
  std::vector<DiskState> states = disks_.states();
  absl::MutexLock lock(&mu_);
  for (DiskState& disk : states) {
    if (disk.role == Role::kMember) disk.problem.Update(damage_);
  }
  return states;
}

bool Mirror::Hangs(const std::string& path) const {
  for (size_t disk = 0; disk < disks_.size(); ++disk) {
    if (disks_.path(disk) != path || !disks_.busy(disk)) continue;
    return absl::IsDeadlineExceeded(disks_.states()[disk].problem);
  }
  return false;
}

void Mirror::Scrub() {
  verified_.reset();
  Verify();
  for (Care& care : care_) care.failures /= 2;
}

void Mirror::Seal() {
  disks_.Seal().IgnoreError();  // the same as a crash
}

// Adding, replacing and deleting copies while the store runs.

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
      for (const std::string& name : ListOrNone(fs, directory)) {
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
