// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "client/cli/command.h"

namespace ballast::client {

// `ballast fsck --purge all`: deletes every quarantined replica, or those on the servers given with
// --server, and waits until they are gone. UNAVAILABLE if that stops making progress.
absl::Status PurgeAllQuarantined(Command& command, const v1::Registry& registry);

}  // namespace ballast::client
