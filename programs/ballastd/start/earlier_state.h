// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/env/files/file_system.h"
#include "common/env/periodic_job.h"
#include "programs/ballastd/disks/disk_survey.h"
#include "programs/ballastd/store.h"

namespace ballast::standalone {

// A start from metadata that may lack acknowledged changes ends all sessions, because it does not
// know which of them were ended, and makes the store an unconfirmed copy
// (programs/ballastd/FORMATS.md#restore).

// Makes every start end the sessions, until one has succeeded in that.
void RememberEarlierState(const std::vector<std::string>& directories);

// Does so, and returns true, if `directories` are behind the host record or the start gives up newer
// metadata. Requires: the mirror is not open yet; its first epoch erases the evidence.
bool DetectEarlierState(FileSystem& fs, const Survey& survey,
                        const std::vector<std::string>& directories, bool accept_stale);

// Ends the sessions if that is due, and adds to `notes`. A full store must start all the same, so
// after a failure the returned job keeps trying; otherwise it is null. It refers to `store`.
std::unique_ptr<PeriodicJob> EndEarlierSessions(Store& store, bool is_copy,
                                                std::vector<std::string>& notes);

// Keeps the age of copied or stale directories from counting as downtime.

// If it is one, the master treats it so until RecordOldCopy. Requires: the master has not started.
bool DetectOldCopy(const Survey& survey, bool rolled_back);

// If the metadata refuses the change, this run does not trust its clock.
//   CANCELLED   a stop signal is pending
absl::Status RecordOldCopy(Store& store, const WaitObserver& observer);

}  // namespace ballast::standalone
