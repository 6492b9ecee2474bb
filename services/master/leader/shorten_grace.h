// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "services/master/leader/proposer.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {

// Logs that what is doomed now in the shards served here waits no longer than `grace_ms` from now
// on, in as many entries as it takes to keep each one's work below a millisecond. `done` is told
// the log's first failure, after which some of it may hold already. What is doomed meanwhile may or
// may not be included. With `keeps_windows`, longer undo windows still hold. On the executor; machine and proposer outlive it.
void ShortenGrace(const MasterMachine& machine, Proposer& proposer, uint64_t grace_ms,
                  absl::AnyInvocable<void(absl::Status)> done, bool keeps_windows = false);

// The same with a grace period of 0, for the entries that give way (metadata/kept_windows.h).
void EndAllGraces(const MasterMachine& machine, Proposer& proposer,
                  absl::AnyInvocable<void(absl::Status)> done);

// Likewise, but only for those that are due first, as many as free `bytes` on disks. Returns whether those are all.
bool EndOldestGraces(const MasterMachine& machine, Proposer& proposer, uint64_t bytes,
                     absl::AnyInvocable<void(absl::Status)> done);

}  // namespace ballast::master
