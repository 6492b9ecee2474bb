// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/hold/hold_keeper.h"

#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/env/optional_thread.h"
#include "common/mirror/record.h"
#include "common/rpc/server/direct_call.h"
#include "common/rpc/server/grpc_server.h"
#include "programs/ballastd/hold/hold_files.h"

namespace ballast::hold {
namespace {

constexpr size_t kHoldsMax = 16;
constexpr size_t kEndedHoldsMax = 64;
constexpr size_t kHolderBytesMax = 200;
constexpr int kCaptureAttempts = 20;
constexpr absl::Duration kCaptureRetryDelay = absl::Seconds(1);
constexpr absl::Duration kWatchInterval = absl::Milliseconds(100);

void LogIfNotDiscarded(const absl::Status& status) {
  if (!status.ok()) LogWarning("hold.not_discarded", {{"error", status.message()}});
}

// The store may not have noticed an unmount yet, and `rsync --delete` would empty the previous backup.
absl::Status CheckMounted(FileSystem& fs, const std::vector<std::string>& directories) {
  if (directories.empty()) return absl::FailedPreconditionError("no disk works");
  for (const std::string& path : directories) {
    if (!fs.Exists(JoinPath(path, mirror::kRecordName)).value_or(false)) {
      return absl::FailedPreconditionError(path + " lacks the store's files; is it mounted?");
    }
  }
  return absl::OkStatus();
}

}  // namespace

void HoldKeeper::Start(const std::string& cluster_id, const Disks& disks) {
  disks_ = disks;
  for (const std::string& path : WorkingDirectories()) {
    if (fs_.Remove(HoldPath(path, kRolledBackName)).ok()) {
      LogIfNotDiscarded(fs_.SyncDir(JoinPath(path, kHoldsName)));
    }
    for (const std::string& name : ReadActiveHolds(path)) {
      if (WasInterrupted(host_, name)) marks_[name] = nullptr;
    }
  }
  LogIfNotDiscarded(Publish());
  for (const std::string& path : WorkingDirectories()) MarkRunning(path, /*running=*/true);
  absl::MutexLock lock(&mu_);
  cluster_id_ = cluster_id;
}

void HoldKeeper::Stop() {
  {
    absl::MutexLock lock(&mu_);
    cluster_id_.clear();
    BreakAll("ballastd was stopped");
  }
  // Nothing is posted while there is no hold.
  watcher_.Stop();
  worker_.reset();
  LogIfNotDiscarded(Publish());
  fs_.RemoveHidden();
  for (const std::string& path : WorkingDirectories()) MarkRunning(path, /*running=*/false);
}

std::vector<std::string> HoldKeeper::WorkingDirectories() const {
  std::vector<std::string> paths;
  for (const NodeDisk& disk : disks_()) {
    if (disk.problem.empty()) paths.push_back(disk.path);
  }
  return paths;
}

HoldKeeper::Holds::iterator HoldKeeper::Find(Holds& holds, uint64_t id) {
  return absl::c_find_if(holds, [id](const Hold& hold) { return hold.id == id; });
}

void HoldKeeper::AddReports(NodeStorage& storage) const {
  absl::MutexLock lock(&mu_);
  for (const Hold& hold : holds_) {
    const absl::Duration age = absl::Trunc(RealClock().SteadyNow() - hold.begun, absl::Seconds(1));
    storage.reports.push_back(
        {.code = v1::Finding::CODE_FILES_HELD,
         .severity = v1::Finding::SEVERITY_NOTICE,
         .text = absl::StrCat("files are held for ", hold.holder, ", which began ",
                              absl::FormatDuration(std::max(age, absl::Seconds(1))),
                              " ago; deleted data keeps its space until it ends")});
  }
}

grpc::ServerUnaryReactor* HoldKeeper::BeginHold(grpc::CallbackServerContext* context,
                                                const v1::BeginHoldRequest* request,
                                                v1::BeginHoldResponse* response) {
  return FinishNow(context, Begin(*context, *request, *response));
}

grpc::ServerUnaryReactor* HoldKeeper::RenewHold(grpc::CallbackServerContext* context,
                                                const v1::RenewHoldRequest* request,
                                                v1::RenewHoldResponse* response) {
  const absl::Status renewed = Renew(*request, *response);
  if (!renewed.ok() || !request->end()) return FinishNow(context, renewed);
  // The copy is valid only when no crash can make its hold look interrupted. The executors may be
  // busy for longer than the caller waits.
  UnaryAnswer answer(context, absl::UnavailableError("cannot start a thread"));
  grpc::ServerUnaryReactor* const reactor = answer.reactor();
  auto finish = [answer = std::move(answer), host = host_, id = request->hold_id()]() mutable {
    answer.Finish(MarkEnded(host, HoldName(id)));
  };
  TryStartDetached(std::move(finish));
  return reactor;
}

absl::Status HoldKeeper::Begin(grpc::CallbackServerContext& context,
                               const v1::BeginHoldRequest& request,
                               v1::BeginHoldResponse& response) {
  const absl::Duration lease = absl::Milliseconds(request.lease_ms());
  if (lease < absl::Seconds(1) || lease > absl::Hours(1)) {
    return absl::InvalidArgumentError("the lease must be between 1s and 1h");
  }
  absl::MutexLock lock(&mu_);
  if (cluster_id_.empty()) return absl::UnavailableError("the machine is starting or stopping");
  RETURN_IF_ERROR(CheckClusterId(context, cluster_id_));
  if (holds_.size() >= kHoldsMax) {
    return absl::ResourceExhaustedError(absl::StrCat("there are ", kHoldsMax, " holds already"));
  }
  if (worker_ == nullptr) {
    worker_ = MakeThreadExecutor("hold-files");
    watcher_.Start({.name = "hold_leases", .interval = kWatchInterval}, [this] { return Watch(); });
  }
  Hold& hold = holds_.emplace_back();
  hold.id = MakeSeed();
  hold.holder = PrintableText(request.holder().substr(0, kHolderBytesMax));
  hold.lease = lease;
  hold.begun = hold.renewed = RealClock().SteadyNow();
  fs_.SetHeld(true);
  worker_->Post([this, id = hold.id] { Prepare(id, kCaptureAttempts); });
  watcher_.Wake();
  response.set_hold_id(hold.id);
  return absl::OkStatus();
}

absl::Status HoldKeeper::Renew(const v1::RenewHoldRequest& request,
                               v1::RenewHoldResponse& response) {
  absl::MutexLock lock(&mu_);
  BreakAll(fs_.TakeViolation());
  if (const auto hold = Find(holds_, request.hold_id()); hold != holds_.end()) {
    hold->renewed = RealClock().SteadyNow();
    response = hold->response;
    if (request.end()) End(hold, "");
    return absl::OkStatus();
  }
  const auto hold = Find(ended_, request.hold_id());
  if (hold == ended_.end()) return absl::AbortedError("ballastd has restarted");
  if (!hold->broken.empty()) return absl::AbortedError(hold->broken);
  return request.end() ? absl::OkStatus() : absl::AbortedError("the hold has ended");
}

void HoldKeeper::End(Holds::iterator hold, const std::string& broken) {
  hold->broken = broken;
  if (!broken.empty()) LogWarning("hold.broken", {{"holder", hold->holder}, {"why", broken}});
  ended_.splice(ended_.end(), holds_, hold);
  if (ended_.size() > kEndedHoldsMax) ended_.pop_front();
  fs_.SetHeld(!holds_.empty());
  worker_->Post([this] { LogIfNotDiscarded(Publish()); });
  watcher_.Post([this] { fs_.RemoveHidden(); });
}

void HoldKeeper::BreakAll(const std::string& reason) {
  while (!reason.empty() && !holds_.empty()) End(holds_.begin(), reason);
}

// A backup program copies an empty mount point without complaint.
void HoldKeeper::BreakIfDiskIsGone() {
  absl::ReleasableMutexLock reading(&mu_);
  const Holds holds = holds_;
  reading.Release();
  for (const Hold& seen : holds) {
    for (const std::string& path : seen.directories) {
      if (fs_.Exists(HoldPath(path, HoldName(seen.id))).value_or(false)) continue;
      absl::MutexLock lock(&mu_);
      const auto hold = Find(holds_, seen.id);
      if (hold != holds_.end()) End(hold, absl::StrCat("its files on ", path, " are gone"));
    }
  }
}

JobResult HoldKeeper::Watch() {
  BreakIfDiskIsGone();
  const std::vector<std::string> directories = WorkingDirectories();
  std::string shortage;
  absl::Status status;
  for (const std::string& path : directories) {
    const absl::StatusOr<SpaceInfo> space = fs_.Space(path);
    status.Update(space.status());
    if (space.ok() &&
        IsShortOfSpace(space->capacity_bytes, space->free_bytes, fs_.HiddenBytes(path))) {
      shortage = path + " is short of space";
    }
  }
  absl::MutexLock lock(&mu_);
  BreakAll(shortage);
  for (auto next = holds_.begin(); next != holds_.end();) {
    const auto hold = next++;
    const auto added = absl::c_find_if(directories, [&](const std::string& path) {
      return hold->response.ready() && !absl::c_linear_search(hold->directories, path);
    });
    if (added != directories.end()) {
      End(hold, absl::StrCat("the disk ", *added, " was added or has returned"));
    } else if (RealClock().SteadyNow() - hold->renewed > hold->lease) {
      End(hold, absl::StrCat("its lease of ", absl::FormatDuration(hold->lease), " expired"));
    }
  }
  if (holds_.empty()) return {absl::OkStatus(), absl::InfiniteDuration()};
  return status;
}

void HoldKeeper::Prepare(uint64_t id, int attempts_left) {
  {
    absl::MutexLock lock(&mu_);
    if (Find(holds_, id) == holds_.end()) return;
  }
  v1::RenewHoldResponse response;
  response.set_ready(true);
  std::vector<std::string> directories;
  for (const NodeDisk& disk : disks_()) {
    if (disk.problem.empty()) {
      response.add_directories(PrintableText(directories.emplace_back(disk.path)));
    } else {
      response.add_skipped(PrintableText(absl::StrCat(disk.path, ": ", disk.problem)));
    }
  }
  absl::Status status = CheckMounted(fs_, directories);
  if (status.ok()) status = Capture(fs_, directories, HoldName(id));
  if (status.ok()) status = CheckMounted(fs_, directories);
  if (status.ok()) {
    auto mark = MarkOpen(host_, HoldName(id));
    if (!mark.ok())
      LogWarning("ballastd.host_record_not_stored", {{"error", mark.status().message()}});
    marks_[HoldName(id)] = mark.ok() ? *std::move(mark) : nullptr;
    absl::MutexLock lock(&mu_);
    if (const auto hold = Find(holds_, id); hold != holds_.end()) hold->directories = directories;
  }
  if (status.ok()) status = Publish();
  for (const std::string& path : directories) {
    if (status.ok() && !absl::c_linear_search(ReadActiveHolds(path), HoldName(id))) {
      status = absl::DataLossError(path + " has failed");
    }
  }
  absl::MutexLock lock(&mu_);
  const auto hold = Find(holds_, id);
  if (hold == holds_.end()) return;
  if (status.ok()) {
    hold->response = std::move(response);
  } else if (absl::IsDeadlineExceeded(status) && attempts_left > 1) {
    worker_->RunAfter(kCaptureRetryDelay, [=, this] { Prepare(id, attempts_left - 1); });
  } else {
    End(hold, std::string(status.message()));
  }
}

// Brings the lists on the disks up to date.
absl::Status HoldKeeper::Publish() {
  std::map<std::string, std::vector<std::string>> names;  // by directory
  std::set<std::string> open;
  {
    absl::MutexLock lock(&mu_);
    for (const Hold& hold : holds_) {
      open.insert(HoldName(hold.id));
      for (const std::string& path : hold.directories) names[path].push_back(HoldName(hold.id));
    }
  }
  absl::Status status;
  for (const std::string& path : WorkingDirectories()) {
    status.Update(names.contains(path) ? WriteActiveHolds(path, names[path]) : DiscardHolds(path));
  }
  std::erase_if(marks_, [&](const auto& mark) {
    return !open.contains(mark.first) && MarkEnded(host_, mark.first).ok();
  });
  return status;
}

}  // namespace ballast::hold
