// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "client/public/client.h"
#include "node/disks/disk_survey.h"
#include "node/store.h"

// Keeps the age of copied or stale directories from counting as downtime
// (docs/internals/protocols/downtime.md#old-copies).

namespace ballast::standalone {

// If it is one, the master treats it so until RecordOldCopy. Requires: the master has not started.
bool DetectOldCopy(const Survey& survey, bool rolled_back);

// If the metadata refuses the change, this run does not trust its clock.
//   CANCELLED   a stop signal is pending
absl::Status RecordOldCopy(Store& store, const WaitObserver& observer);

// The part of that which can be refused. Repeatable.
absl::Status MarkLifecycleClock(client::Client& client);

}  // namespace ballast::standalone
