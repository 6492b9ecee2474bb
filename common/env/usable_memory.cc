// SPDX-License-Identifier: Apache-2.0
#include "common/env/usable_memory.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace ballast {
namespace {

// Unlimited if the file is missing or says "max".
uint64_t MemoryLimitIn(const std::string& path) {
  uint64_t bytes = 0;
  return std::ifstream(path) >> bytes ? bytes : UINT64_MAX;
}

// In the unified hierarchy; empty for its root.
std::string ControlGroup(const std::string& root) {
  std::ifstream groups(root + "/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    if (absl::StartsWith(line, "0::/")) return line.substr(3);
  }
  return "";
}

}  // namespace

uint64_t UsableMemoryBytes(const std::string& root) {
  auto bytes = static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE));
  for (const int resource : {RLIMIT_DATA, RLIMIT_AS}) {
    rlimit limit = {};
    if (getrlimit(resource, &limit) == 0) bytes = std::min<uint64_t>(bytes, limit.rlim_cur);
  }
  const std::string groups = root + "/sys/fs/cgroup";
  bytes = std::min(bytes, MemoryLimitIn(groups + "/memory/memory.limit_in_bytes"));  // version 1
  for (std::string group = ControlGroup(root);; group.resize(group.rfind('/'))) {
    bytes = std::min(bytes, MemoryLimitIn(absl::StrCat(groups, group, "/memory.max")));
    if (group.empty()) return bytes;
  }
}

}  // namespace ballast
