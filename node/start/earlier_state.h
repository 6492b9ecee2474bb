// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "common/env/file_system.h"
#include "common/env/periodic_job.h"
#include "node/disks/disk_survey.h"
#include "node/store.h"

// A start from metadata that may lack acknowledged changes ends all sessions, because it does not
// know which of them were ended, and makes the store an unconfirmed copy
// (docs/internals/formats/start_records.md#restore).

namespace ballast::standalone {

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

}  // namespace ballast::standalone
