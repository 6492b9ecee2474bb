// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace ballast::standalone {

// Priorities for systemd's journal, as the line prefixes of sd-daemon(3).

// Puts a prefix before each line: a log line's level, and "error" for any other text, such as a
// failed CHECK. If `continued`, the first line has had its prefix. Pure.
std::string WithPriorities(absl::string_view text, bool continued);

// If standard error is the journal, applies that to all that this program and its libraries write to
// `stderr`. Requires: the process has neither logged nor started a thread.
void UseJournalPriorities();

// For a line on standard output; empty unless that is the journal.
absl::string_view JournalWarningPrefix();

// Prints why the process exits, in printable and complete lines, and makes the first the service's status.
void ReportFailure(absl::string_view lines);

// The protocol of sd_notify(3). The functions are thread-safe, and do nothing unless NOTIFY_SOCKET is
// set. A thread sends the messages in order, so a manager that does not read delays only a change of
// state, by two seconds. The first call starts that thread, which inherits the caller's signal mask.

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
