// SPDX-License-Identifier: Apache-2.0
#include "node/start/old_copy.h"

#include "absl/algorithm/container.h"
#include "client/admin/records.h"
#include "client/client.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock_sync.h"
#include "common/types/downtime.h"
#include "node/hold/hold_files.h"
#include "services/master/leader/old_copy.h"

namespace ballast::standalone {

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

}  // namespace ballast::standalone
