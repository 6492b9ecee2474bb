// SPDX-License-Identifier: Apache-2.0
#include "common/mirror/disk_set.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/semaphore.h"
#include "common/env/steady_condition.h"
#include "common/mirror/layout.h"

namespace ballast::mirror {
namespace {

// A write to a log must not queue behind a snapshot or a copy.
constexpr int kThreadsPerDisk = 4;
constexpr size_t kAddedDisksMax = 1024;
// Waiting is counted in slices, so that a pause of the process does not count against a disk.
constexpr int kTimeoutSlices = 30;
constexpr absl::Duration kDescriptorPause = absl::Milliseconds(20);

struct Batch {
  DiskSet::Job job;
  absl::Mutex mu;
  SteadyCondition finished;
  std::vector<std::optional<absl::Status>> results;
  size_t running = 0;
  bool succeeded = false;
};

// A lack of file descriptors passes, and is no reason to drop a disk or to stop a log.
DiskSet::Job AwaitingDescriptors(DiskSet::Job job, absl::Duration limit) {
  return [job = std::move(job), limit](size_t disk) {
    absl::Status status = job(disk);
    for (absl::Duration left = limit; absl::IsUnavailable(status) && left > absl::ZeroDuration();
         left -= kDescriptorPause) {
      Semaphore().WaitFor(kDescriptorPause);
      status = job(disk);
    }
    return status;
  };
}

}  // namespace

std::vector<uint64_t> EpochsOf(const std::vector<DiskState>& disks) {
  std::vector<uint64_t> epochs(disks.size());
  absl::c_transform(disks, epochs.begin(), [](const DiskState& disk) { return disk.epoch; });
  return epochs;
}

DiskSet::DiskSet(FileSystem& fs, std::vector<DiskState> disks, Record record, uint64_t seed,
                 std::optional<absl::Duration> timeout)
    : fs_(fs), timeout_(timeout), disks_(std::move(disks)), record_(std::move(record)), rng_(seed) {
  lanes_.resize(disks_.size() + kAddedDisksMax);
  for (const DiskState& disk : disks_) lanes_[size_++] = MakeLane(disk.path);
  if (record_.history.empty()) {
    record_.epoch = rng_.Next() | 1;
    record_.history.push_back({.id = record_.epoch});
  }
}

DiskSet::~DiskSet() {
  for (size_t disk = 0; disk < size_; ++disk) lanes_[disk]->threads.reset();
}

std::unique_ptr<DiskSet::Lane> DiskSet::MakeLane(const std::string& path) const {
  auto lane = std::make_unique<Lane>();
  lane->path = path;
  lane->mount = MountPointOf(fs_, path);
  if (!timeout_.has_value()) return lane;
  lane->threads = std::make_unique<ThreadPool>("mirror", kThreadsPerDisk);
  absl::MutexLock lock(&lane->mu);
  lane->lag.emplace(*timeout_);
  return lane;
}

absl::StatusOr<size_t> DiskSet::Add(const std::string& path) {
  if (size_ == lanes_.size()) {
    return absl::ResourceExhaustedError("too many disks were added since the start");
  }
  lanes_[size_] = MakeLane(path);
  absl::MutexLock lock(&mu_);
  disks_.emplace_back().path = path;
  return size_++;
}

void DiskSet::Reset(size_t disk) {
  std::string mount = MountPointOf(fs_, path(disk));
  absl::MutexLock lock(&mu_);
  lanes_[disk]->mount = std::move(mount);
  disks_[disk].problem = absl::OkStatus();
}

std::vector<DiskState> DiskSet::states() const {
  absl::MutexLock lock(&mu_);
  return disks_;
}

Record DiskSet::record() const {
  absl::MutexLock lock(&mu_);
  return record_;
}

std::vector<size_t> DiskSet::members() const {
  absl::MutexLock lock(&mu_);
  return With(Role::kMember);
}

std::vector<size_t> DiskSet::With(Role role) const {
  std::vector<size_t> found;
  for (size_t i = 0; i < disks_.size(); ++i) {
    if (disks_[i].role == role) found.push_back(i);
  }
  return found;
}

std::vector<absl::Status> DiskSet::Dispatch(const std::vector<size_t>& disks, const Job& job,
                                            bool awaits_success) {
  std::vector<absl::Status> results;
  results.reserve(disks.size());
  if (!timeout_.has_value() || (awaits_success && disks.size() == 1)) {
    for (const size_t disk : disks) results.push_back(job(disk));
    return results;
  }
  const auto batch = std::make_shared<Batch>();
  batch->job = job;
  batch->results.resize(disks.size());
  batch->running = disks.size();
  absl::Duration timeout = awaits_success ? absl::ZeroDuration() : *timeout_;
  const SteadyTime begin = RealClock().SteadyNow();
  for (size_t i = 0; i < disks.size(); ++i) {
    Lane& lane = *lanes_[disks[i]];
    ++lane.jobs;
    {
      absl::MutexLock lock(&lane.mu);
      timeout = std::max(timeout, lane.lag->Get());
    }
    lane.threads->Post([batch, i, disk = disks[i], &lane, begin] {
      absl::Status result = batch->job(disk);
      {
        const SteadyTime end = RealClock().SteadyNow();
        absl::MutexLock lock(&lane.mu);
        lane.lag->Record(end - begin, end);
      }
      --lane.jobs;
      absl::ReleasableMutexLock lock(&batch->mu);
      batch->succeeded |= result.ok() || absl::IsNotFound(result);
      batch->results[i] = std::move(result);
      const bool last = --batch->running == 0;
      lock.Release();
      if (last) batch->finished.NotifyAll();
    });
  }
  absl::MutexLock lock(&batch->mu);
  for (int slices = 0; slices < kTimeoutSlices && batch->running > 0;) {
    if (!awaits_success || batch->succeeded) ++slices;
    batch->finished.WaitFor(batch->mu, timeout / kTimeoutSlices,
                            [&] { return batch->running == 0; });
  }
  for (const auto& result : batch->results) {
    results.push_back(
        result.has_value() ? *result : absl::DeadlineExceededError("the disk does not respond"));
  }
  return results;
}

absl::Status DiskSet::RunAndJudge(const std::vector<size_t>& disks, const Job& job,
                                  Agreement agreement) {
  const bool retries = agreement == Agreement::kStrict && timeout_.has_value();
  const std::vector<absl::Status> all = Dispatch(
      disks, retries ? AwaitingDescriptors(job, *timeout_ / 2) : job, /*awaits_success=*/true);
  absl::MutexLock lock(&mu_);
  std::vector<size_t> remaining;  // a concurrent operation may have dropped some
  std::vector<absl::Status> results;
  for (size_t i = 0; i < disks.size(); ++i) {
    if (disks_[disks[i]].role != Role::kMember) continue;
    remaining.push_back(disks[i]);
    results.push_back(all[i]);
  }
  if (results.empty()) return absl::DataLossError("every copy of the metadata has failed");
  const Verdict verdict = Judge(results, agreement);
  for (const size_t i : verdict.dropped) DropLocked(remaining[i], results[i]);
  return verdict.status;
}

absl::Status DiskSet::RunOnMembers(const Job& job, Agreement agreement) {
  absl::Status status = RunAndJudge(members(), job, agreement);
  if (const absl::Status committed = Commit(); !committed.ok()) {
    // NOT_FOUND, for one, would be taken as the result of the operation.
    return IsShortage(committed) ? committed : absl::DataLossError(committed.message());
  }
  return status;
}

void DiskSet::Drop(size_t disk, const absl::Status& problem) {
  absl::MutexLock lock(&mu_);
  DropLocked(disk, problem);
}

void DiskSet::DropLocked(size_t disk, const absl::Status& problem) {
  DiskState& state = disks_[disk];
  state.problem = problem;
  if (state.role == Role::kMember) {
    if (With(Role::kMember).size() == 1) return;
    ++changes_;
  }
  state.role = Role::kOut;
}

// Writers go on without the disk, but their results wait for the next epoch, and that for this call.
absl::Status DiskSet::Retire(size_t disk) {
  absl::MutexLock no_epoch(&epoch_mu_);
  Drop(disk, absl::OkStatus());
  if (states()[disk].role != Role::kOut) return absl::OkStatus();
  return Run({disk}, RecordWriter(record(), Role::kWitness)).front();
}

absl::Status DiskSet::Forget(size_t disk) {
  absl::MutexLock no_epoch(&epoch_mu_);
  const Job remove = [this](size_t one) -> absl::Status {
    RETURN_IF_ERROR(fs_.Remove(JoinPath(path(one), kRecordName)));
    return fs_.SyncDir(path(one));
  };
  RETURN_IF_ERROR(Run({disk}, remove).front());
  absl::MutexLock lock(&mu_);
  DropLocked(disk, absl::OkStatus());
  std::erase_if(record_.places, [&](const Place& place) { return place.path == path(disk); });
  ++changes_;
  return absl::OkStatus();
}

void DiskSet::SetRole(size_t disk, Role role) {
  absl::MutexLock lock(&mu_);
  if (disks_[disk].role == Role::kOut) return;
  disks_[disk].role = role;
  if (role == Role::kMember) ++changes_;
}

void DiskSet::SetProblem(size_t disk, const absl::Status& problem) {
  absl::MutexLock lock(&mu_);
  if (disks_[disk].role != Role::kOut) disks_[disk].problem = problem;
}

void DiskSet::RequestEpoch() {
  absl::MutexLock lock(&mu_);
  ++changes_;
}

bool DiskSet::IsCommitted() const {
  absl::MutexLock lock(&mu_);
  return changes_ == committed_changes_;
}

absl::Status DiskSet::Commit() {
  if (IsCommitted()) return absl::OkStatus();
  absl::MutexLock lock(&epoch_mu_);
  while (!IsCommitted()) RETURN_IF_ERROR(BeginEpoch(/*sealing=*/false));
  return absl::OkStatus();
}

absl::Status DiskSet::Seal() {
  absl::MutexLock lock(&epoch_mu_);
  RequestEpoch();
  while (!IsCommitted()) RETURN_IF_ERROR(BeginEpoch(/*sealing=*/true));
  return absl::OkStatus();
}

void DiskSet::SetWitness(EpochWitness witness) {
  absl::MutexLock lock(&epoch_mu_);
  witness_ = std::move(witness);
}

std::vector<Place> DiskSet::Places() const {
  std::vector<Place> places;
  for (size_t i = 0; i < disks_.size(); ++i) {
    if (disks_[i].role == Role::kOut) continue;
    places.push_back(
        {path(i), lanes_[i]->mount, disks_[i].role == Role::kMember, record_.UseOf(path(i))});
  }
  for (const Place& old : record_.places) {
    if (absl::c_none_of(places, [&](const Place& place) { return place.path == old.path; })) {
      places.push_back({old.path, old.mount, false, old.use});
    }
  }
  // A record that is too long loses its last places.
  absl::c_stable_partition(places, [](const Place& place) { return place.use != Use::kData; });
  return places;
}

// All members put the epoch into their history before any disk says that it has begun. A crash
// between two records thus leaves copies that cover each other. Witnesses say so first: once a copy
// is in the new epoch, they refuse a start from one that was left out, which would diverge from it.
absl::Status DiskSet::BeginEpoch(bool sealing) {
  absl::ReleasableMutexLock lock(&mu_);
  const uint64_t changes = changes_;
  const std::vector<size_t> holders = With(Role::kMember);
  std::vector<size_t> witnesses = With(Role::kWitness);
  for (const size_t disk : With(Role::kSyncing)) witnesses.push_back(disk);
  // A retry with the same members keeps its id, or a lasting fault would flush the history.
  if (std::exchange(prepared_changes_, changes) != changes) {
    const uint64_t id = rng_.Next() | 1;
    ExtendHistory(record_, {.id = sealing ? id << 1 : id}, EpochsOf(disks_));
  }
  Record next = record_;
  std::vector<Place> places = Places();
  std::vector<DiskState> roles = disks_;
  lock.Release();

  RETURN_IF_ERROR(RunAndJudge(holders, RecordWriter(next, Role::kMember), Agreement::kStrict));
  if (members() != holders) return absl::OkStatus();  // the caller begins another epoch
  next.epoch = next.history.back().id;
  next.places = std::move(places);
  // First, or it could vouch for a dropped copy that a witness already knows to be stale.
  if (witness_ != nullptr) RETURN_IF_ERROR(witness_(next, roles));
  const std::vector<absl::Status> results = Run(witnesses, RecordWriter(next, Role::kWitness));
  if (witness_ != nullptr && !absl::c_all_of(results, [](const auto& one) { return one.ok(); })) {
    for (size_t i = 0; i < witnesses.size(); ++i) {
      if (!results[i].ok()) roles[witnesses[i]].role = Role::kOut;
    }
    RETURN_IF_ERROR(witness_(next, roles));
  }
  RETURN_IF_ERROR(RunAndJudge(holders, RecordWriter(next, Role::kMember), Agreement::kStrict));

  absl::MutexLock publish(&mu_);
  for (size_t i = 0; i < witnesses.size(); ++i) {
    if (!results[i].ok()) DropLocked(witnesses[i], results[i]);
  }
  record_ = std::move(next);
  committed_changes_ = changes;
  return absl::OkStatus();
}

DiskSet::Job DiskSet::RecordWriter(Record record, Role role) {
  record.holds_copy = role == Role::kMember;
  return [this, record = std::move(record), before = states()](size_t disk) -> absl::Status {
    if (before[disk].epoch != 0) RETURN_IF_ERROR(ReadOwnRecord(disk, before[disk].epoch).status());
    RETURN_IF_ERROR(WriteRecord(fs_, path(disk), record));
    absl::MutexLock lock(&mu_);
    disks_[disk].epoch = record.epoch;
    return absl::OkStatus();
  };
}

absl::StatusOr<StoredRecord> DiskSet::ReadOwnRecord(size_t disk, uint64_t epoch) const {
  absl::StatusOr<StoredRecord> stored = ReadRecord(fs_, path(disk));
  if (absl::IsNotFound(stored.status())) return DiskGone();
  if (stored.ok() && stored->record.Find(epoch) == nullptr) {
    return absl::FailedPreconditionError("it was replaced by another disk");
  }
  return stored;
}

absl::Status DiskSet::MakeWitness(size_t disk, uint64_t epoch_found) {
  {
    absl::MutexLock lock(&mu_);
    disks_[disk].epoch = epoch_found;
  }
  RETURN_IF_ERROR(Commit());
  RETURN_IF_ERROR(Run({disk}, RecordWriter(record(), Role::kWitness)).front());
  absl::MutexLock lock(&mu_);
  disks_[disk].role = Role::kWitness;
  disks_[disk].problem = absl::OkStatus();
  const Place place{path(disk), lanes_[disk]->mount, false, record_.UseOf(path(disk))};
  if (disks_[disk].epoch != record_.epoch || changes_ != committed_changes_ ||
      !absl::c_linear_search(record_.places, place)) {
    ++changes_;
  }
  return absl::OkStatus();
}

absl::Status DiskGone() {
  return absl::DataLossError("its files are inaccessible: it is unmounted, emptied or broken");
}

bool IsShortage(const absl::Status& status) {
  return absl::IsResourceExhausted(status) || absl::IsUnavailable(status);
}

Verdict Judge(const std::vector<absl::Status>& results, Agreement agreement) {
  const bool any_ok = absl::c_any_of(results, [](const absl::Status& one) { return one.ok(); });
  Verdict verdict;
  for (size_t i = 0; i < results.size(); ++i) {
    const absl::Status& result = results[i];
    if (result.ok()) continue;
    if (IsShortage(result) && (!any_ok || agreement != Agreement::kStrict)) {
      verdict.status = result;
    } else if (!any_ok && (absl::IsNotFound(result) || absl::IsAlreadyExists(result))) {
      verdict.status.Update(result);
    } else if (!absl::IsNotFound(result) || agreement != Agreement::kIfPresent) {
      verdict.dropped.push_back(i);
    }
  }
  // Without a copy that is known to work, dropping one could drop the better one.
  if (!any_ok && !IsShortage(verdict.status)) {
    verdict.status.Update(results.front());
    verdict.dropped.clear();
  }
  return verdict;
}

}  // namespace ballast::mirror
