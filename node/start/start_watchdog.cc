// SPDX-License-Identifier: Apache-2.0
#include "node/start/start_watchdog.h"

#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/env/optional_thread.h"
#include "node/process/forced_restart.h"
#include "node/systemd/notify.h"

namespace ballast::standalone {
namespace {

constexpr absl::Duration kLookInterval = absl::Seconds(1);
constexpr int kLooksToReport = 10;
constexpr int kLooksToRestart = 20;

}  // namespace

struct StartWatchdog::Job {
  std::atomic<pid_t> thread{0};
  std::atomic<bool> done{false};
  absl::Status result;  // once done
};

StartWatchdog::StartWatchdog(const DiskProbe& probe, Check check)
    : probe_(probe), check_(std::move(check)) {
  PrepareForcedRestart();
  thread_ = std::thread([this] { Run(); });
}

StartWatchdog::~StartWatchdog() {
  started_.Post();
  thread_.join();
}

// Null without a thread.
std::shared_ptr<StartWatchdog::Job> StartWatchdog::StartJob(std::function<absl::Status()> work) {
  auto job = std::make_shared<Job>();
  std::vector<std::thread> threads;
  const bool started = TryStartThread(threads, [job, work = std::move(work)] {
    job->thread = static_cast<pid_t>(syscall(SYS_gettid));
    job->result = work();
    job->done = true;
  });
  if (!started) return nullptr;
  threads.front().detach();
  return job;
}

void StartWatchdog::Run() {
  for (int looks = 1; !started_.WaitFor(kLookInterval); ++looks) {
    Look();
    RestartIfOthersSuffice();
    if (looks % kLooksToReport != 0) continue;
    std::string refusal;
    if (verdict_ != nullptr && verdict_->done && !verdict_->result.ok()) {
      refusal = absl::StrCat(", which the start needs: ", verdict_->result.message());
      verdict_.reset();
    }
    for (const auto& [directory, file] : FindHung(kLooksToReport / 2)) {
      const std::string why = absl::StrCat("no response from ", directory, refusal);
      LogWarning("ballastd.waits", {{"why", why}, {"file", file}});
      NotifyStatus("Waiting: " + why);
    }
    // For the calls whose file is not visible.
    for (const std::string& directory : probe_.responding()) {
      std::shared_ptr<Job>& touch = touches_[directory];
      if (touch != nullptr && !touch->done) continue;
      touch = StartJob([directory] {
        TouchDisk(directory);
        return absl::OkStatus();
      });
    }
  }
}

void StartWatchdog::Look() {
  std::map<pid_t, Wait> waits;
  for (auto& [thread, call] : FindBlockedCalls()) {
    for (const auto& [directory, touch] : touches_) {
      if (touch != nullptr && !touch->done && touch->thread == thread) call.path = directory;
    }
    if (call.path.empty()) continue;
    const Wait& before = waits_[thread];
    waits[thread] = {call, before.call == call ? before.looks + 1 : 0};
  }
  waits_ = std::move(waits);
}

DiskProbe::HungFiles StartWatchdog::FindHung(int looks) const {
  DiskProbe::HungFiles hung;
  for (const auto& [thread, wait] : waits_) {
    if (wait.looks < looks) continue;
    const std::string directory = probe_.DirectoryOf(wait.call.path);
    if (!directory.empty()) hung.emplace(directory, wait.call.path);
  }
  return hung;
}

// The check is watched like any thread, and begins again if it meets another hung disk.
void StartWatchdog::RestartIfOthersSuffice() {
  const DiskProbe::HungFiles files = FindHung(kLooksToRestart);
  std::vector<std::string> responding;
  std::vector<std::string> hung = probe_.hung();
  for (const std::string& directory : probe_.responding()) {
    (files.contains(directory) ? hung : responding).push_back(directory);
  }
  if (std::exchange(checked_, hung) != hung) verdict_.reset();
  if (hung == probe_.hung() || !probe_.HasDiskBesides(files)) return;
  if (verdict_ == nullptr) {
    verdict_ = StartJob([check = check_, responding, hung] {
      for (const std::string& directory : responding) TouchDisk(directory);
      return check(responding, hung);
    });
  } else if (verdict_->done && verdict_->result.ok()) {
    for (const auto& [directory, file] : files) {
      LogError("ballastd.restarts_without_disk", {{"disk", directory}, {"file", file}});
    }
    ForceRestart(probe_.VariableForRestart(files));
  }
}

}  // namespace ballast::standalone
