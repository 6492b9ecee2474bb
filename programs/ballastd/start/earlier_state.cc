// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/start/earlier_state.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "catalog/config/destinations.h"
#include "catalog/identity/session_epoch.h"
#include "catalog/records/records.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/optional_thread.h"
#include "common/mirror/copy_check.h"
#include "common/mirror/record.h"
#include "common/types/cluster/downtime.h"
#include "common/types/cluster/restore_record.h"
#include "programs/ballastd/hold/hold_files.h"
#include "services/master/leader/old_copy.h"

namespace ballast::standalone {
namespace {

constexpr absl::Duration kEndSessionsInterval = absl::Seconds(10);

// Every epoch is in the history of the disks before the host learns of it.
bool IsBehindHost(FileSystem& fs, const std::vector<std::string>& directories, uint64_t epoch) {
  if (epoch == 0) return false;
  bool has_record = false;
  for (const std::string& directory : directories) {
    const auto stored = mirror::ReadRecord(fs, directory);
    if (stored.ok() && stored->record.Find(epoch) != nullptr) return false;
    has_record |= stored.ok();
  }
  return has_record;
}

bool HasOnlyStaleCopies(FileSystem& fs, const std::vector<std::string>& directories) {
  std::vector<mirror::Finding> findings;
  for (const std::string& directory : directories) {
    auto finding = mirror::InspectDisk(fs, directory);
    if (finding.ok()) findings.push_back(*std::move(finding));
  }
  return !mirror::RankCopies(findings).ok();
}

std::vector<std::string> WorkingPathsOf(const Store& store) {
  std::vector<std::string> paths;
  for (const NodeDisk& disk : store.Directories()) {
    if (disk.problem.empty()) paths.push_back(disk.path);
  }
  return paths;
}

// The part of RecordOldCopy that can be refused. Repeatable.
absl::Status MarkLifecycleClock(client::Client& client) {
  const client::Records records(client);
  return client::RepeatOnConflict([&records]() -> absl::Status {
    const auto record = records.Read(kLifecycleClockKey);
    if (absl::IsNotFound(record.status()) || client::IsUnreadableRecord(record.status())) {
      return absl::OkStatus();
    }
    RETURN_IF_ERROR(record.status());
    const std::string marked = MarkedAsOldCopy(record->text);
    if (marked == record->text) return absl::OkStatus();
    return records.Store(kLifecycleClockKey, marked, record->generation).status();
  });
}

void RenewStartMarks(const std::vector<std::string>& paths) {
  RunInParallel(paths.size(), [&](size_t i) { hold::RenewStartMark(paths[i]); });
}

absl::Status EndSessionsOf(Store& store) {
  RETURN_IF_ERROR(client::EndAllSessions(store.client(), /*is_copy=*/true));
  s3::runs_on_unrecorded_copy = false;
  RETURN_IF_ERROR(MarkLifecycleClock(store.client()));  // if RecordOldCopy could not
  RenewStartMarks(WorkingPathsOf(store));
  return absl::OkStatus();
}

}  // namespace

bool DetectEarlierState(FileSystem& fs, const Survey& survey,
                        const std::vector<std::string>& directories, bool accept_stale) {
  if (survey.may_be_stale && !accept_stale) return false;  // it catches up with the other nodes
  const bool earlier = survey.may_be_stale ||
                       IsBehindHost(fs, directories, survey.host_view.record.epoch) ||
                       (accept_stale && HasOnlyStaleCopies(fs, directories));
  if (earlier) RememberEarlierState(directories);
  return earlier;
}

void RememberEarlierState(const std::vector<std::string>& directories) {
  for (const std::string& directory : directories) hold::ClearStartMark(directory);
}

std::unique_ptr<PeriodicJob> EndEarlierSessions(Store& store, bool is_copy,
                                                std::vector<std::string>& notes) {
  const std::vector<std::string> paths = WorkingPathsOf(store);
  if (!is_copy && !store.rolled_back() && absl::c_none_of(paths, hold::HasLostStartMark)) {
    RenewStartMarks(paths);
    return nullptr;
  }
  RememberEarlierState(paths);
  s3::runs_on_unrecorded_copy = true;
  const absl::Status ended = store.RunStartStep(nullptr, [&] { return EndSessionsOf(store); });
  notes.push_back(
      absl::StrCat("this may be an earlier state of the store; ", kRevivedAccessWarning,
                   ". If you have rotated the keys since then, repeat 'ballast secure --rotate'"));
  for (const v1::Finding& finding : s3::FindUnconfirmedCopy(store.client(), nullptr)) {
    notes.push_back(client::FindingLine(finding));
  }
  if (ended.ok()) {
    notes.emplace_back("all temporary sessions and console logins have ended");
    return nullptr;
  }
  notes.push_back(absl::StrCat("temporary sessions were NOT ended yet; the store keeps trying: ",
                               ended.message()));
  auto job = std::make_unique<PeriodicJob>();
  job->Start({.name = "end_sessions",
              .interval = kEndSessionsInterval,
              .first_delay = kEndSessionsInterval},
             [&store] {
               const absl::Status status = EndSessionsOf(store);
               return JobResult(status,
                                status.ok() ? absl::InfiniteDuration() : kEndSessionsInterval);
             });
  return job;
}

bool DetectOldCopy(const Survey& survey, bool rolled_back) {
  const auto is_copy = [](const SurveyedDisk& disk) {
    if (!disk.problem.ok()) return false;
    const std::string held = hold::HoldPath(disk.path, hold::kRolledBackName);
    return hold::HasLostStartMark(disk.path) ||
           hold::ReadRunMark(disk.path) == hold::RunMark::kCopied ||
           PosixFileSystem().Exists(held).value_or(false);
  };
  if (!rolled_back && absl::c_none_of(survey.disks, is_copy)) return false;
  master::starts_on_old_copy = true;
  return true;
}

absl::Status RecordOldCopy(Store& store, const WaitObserver& observer) {
  client::Client& client = store.client();
  absl::Status status = store.RunStartStep(observer, [&client] {
    // A leader reads its clock before it serves.
    const auto leaders = client.metadata().AskGroups<v1::ListServersResponse>(
        v1::ListServersRequest(), {nullptr, {}});
    return leaders.ok() ? MarkLifecycleClock(client) : leaders.status();
  });
  if (absl::IsCancelled(status)) return status;
  if (!status.ok()) {  // a full store must start all the same
    UseClockSync(false);
    LogWarning("ballastd.old_copy_not_recorded", {{"error", status.message()}});
  }
  master::starts_on_old_copy = false;
  return absl::OkStatus();
}

}  // namespace ballast::standalone
