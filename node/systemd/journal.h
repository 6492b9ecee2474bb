// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/strings/string_view.h"

// Priorities for systemd's journal, as the line prefixes of sd-daemon(3).

namespace ballast::standalone {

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

}  // namespace ballast::standalone
