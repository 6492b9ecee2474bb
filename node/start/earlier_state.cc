// SPDX-License-Identifier: Apache-2.0
#include "node/start/earlier_state.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/admin/session_epoch.h"
#include "common/base/status_macros.h"
#include "common/mirror/copy_check.h"
#include "common/mirror/lineage.h"
#include "common/types/restore_record.h"
#include "gateway/s3/model/unconfirmed_copy.h"
#include "node/hold/hold_files.h"
#include "node/start/old_copy.h"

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

absl::Status EndSessionsOf(Store& store) {
  RETURN_IF_ERROR(client::EndAllSessions(store.client(), /*is_copy=*/true));
  s3::runs_on_unrecorded_copy = false;
  RETURN_IF_ERROR(MarkLifecycleClock(store.client()));  // if RecordOldCopy could not
  for (const std::string& path : WorkingPathsOf(store)) hold::RenewStartMark(path);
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
    for (const std::string& path : paths) hold::RenewStartMark(path);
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

}  // namespace ballast::standalone
