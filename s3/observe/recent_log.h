// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

// The latest lines of this process's log, for the admin service.

namespace ballast::s3 {

struct RecentLine {
  std::string time;
  char level = 'I';
  std::string text;
};

// From now on, keeps the last 1,000 log lines that are written to `stderr`. Requires: the process has
// neither logged nor started a thread.
void KeepRecentLog();

// The kept lines from `position` on, which starts at 0 and is advanced past them. Thread-safe.
std::vector<RecentLine> ReadRecentLog(uint64_t& position);

}  // namespace ballast::s3
