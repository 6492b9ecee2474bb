// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/types.h>

#include <map>
#include <string>

namespace ballast::standalone {

// A thread that sleeps in the kernel. Two looks are equal only if it has not run between them.
struct BlockedCall {
  std::string switches;
  std::string path;  // as the call names it; empty: it concerns no file, or that is not visible

  bool operator==(const BlockedCall&) const = default;
};

// Those of this process, by thread. Reads only /proc, so it waits for no disk.
std::map<pid_t, BlockedCall> FindBlockedCalls();

}  // namespace ballast::standalone
