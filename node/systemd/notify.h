// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/strings/string_view.h"
#include "absl/time/time.h"

// The protocol of sd_notify(3). The functions are thread-safe, keep no state that a re-execution
// could lose, and do nothing unless NOTIFY_SOCKET is set.

namespace ballast::standalone {

bool HasServiceManager();

// Sets the line that `systemctl status` shows.
void NotifyStatus(absl::string_view status);

// To be called periodically during a start, which a kill would only make begin again.
void ExtendStartTimeout();
// Does both.
void NotifyProgress(absl::string_view status);

void NotifyReady(absl::string_view status);

// The process will exit, and drains its endpoint for at most `drain` first. Must not precede a
// re-execution, which systemd would then kill.
void NotifyStopping(absl::Duration drain);

}  // namespace ballast::standalone
