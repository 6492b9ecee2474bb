// SPDX-License-Identifier: Apache-2.0
#include "common/env/usable_memory.h"

#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/byte_units.h"

namespace ballast {
namespace {

// Unlimited if the file is missing or says "max".
uint64_t MemoryLimitIn(const std::string& path) {
  uint64_t bytes = 0;
  return std::ifstream(path) >> bytes ? bytes : UINT64_MAX;
}

// The directories of the process's group and its ancestors, in the version 1 hierarchy of
// `controller` and in the unified one. Not all exist: a container has its own group mounted as the root.
std::vector<std::string> ControlGroupDirectories(const std::string& root,
                                                 const std::string& controller) {
  const std::string unified = root + "/sys/fs/cgroup";
  const std::string separate = absl::StrCat(unified, "/", controller);
  std::vector<std::string> directories = {unified, separate};
  std::ifstream groups(root + "/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    const std::vector<std::string> fields = absl::StrSplit(line, absl::MaxSplits(':', 2));
    if (fields.size() != 3 || !absl::StartsWith(fields[2], "/")) continue;
    const std::vector<std::string> controllers = absl::StrSplit(fields[1], ',');
    if (!fields[1].empty() && !absl::c_linear_search(controllers, controller)) continue;
    for (std::string group = fields[2]; !group.empty(); group.resize(group.rfind('/'))) {
      directories.push_back((fields[1].empty() ? unified : separate) + group);
    }
  }
  return directories;
}

// Unlimited if the files are missing, or the quota is "max" or -1.
int64_t CpuLimitIn(const std::string& directory) {
  int64_t quota = 0;
  int64_t period = 0;
  if (!(std::ifstream(directory + "/cpu.max") >> quota >> period)) {
    std::ifstream(directory + "/cpu.cfs_quota_us") >> quota;
    std::ifstream(directory + "/cpu.cfs_period_us") >> period;
  }
  return quota > 0 && period > 0 ? (quota - 1) / period + 1 : INT64_MAX;
}

// In a container with LXCFS, this file shows a limit that neither sysconf nor a visible group has.
uint64_t MemoryTotalIn(const std::string& path) {
  std::string name;
  uint64_t kib = 0;
  return std::ifstream(path) >> name >> kib && name == "MemTotal:" && kib > 0 ? KiB(kib)
                                                                              : UINT64_MAX;
}

}  // namespace

uint64_t MappedBytesMax() {
  uint64_t bytes = UINT64_MAX;
  for (const int resource : {RLIMIT_DATA, RLIMIT_AS}) {
    rlimit limit = {};
    if (getrlimit(resource, &limit) == 0) bytes = std::min<uint64_t>(bytes, limit.rlim_cur);
  }
  return bytes;
}

uint64_t UsableMemoryBytes(const std::string& root) {
  auto bytes = static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE));
  bytes = std::min({bytes, MemoryTotalIn(root + "/proc/meminfo"), MappedBytesMax() / 4});
  for (const std::string& directory : ControlGroupDirectories(root, "memory")) {
    for (const char* file : {"/memory.max", "/memory.high", "/memory.limit_in_bytes"}) {
      bytes = std::min(bytes, MemoryLimitIn(directory + file));
    }
  }
  return bytes;
}

int UsableCpuCount(const std::string& root) {
  cpu_set_t mask;
  int64_t count = sched_getaffinity(0, sizeof(mask), &mask) == 0 ? CPU_COUNT(&mask)
                                                                 : sysconf(_SC_NPROCESSORS_ONLN);
  for (const std::string& directory : ControlGroupDirectories(root, "cpu")) {
    count = std::min(count, CpuLimitIn(directory));
  }
  return static_cast<int>(std::max<int64_t>(count, 1));
}

}  // namespace ballast
