// SPDX-License-Identifier: Apache-2.0
#include "common/metrics/process_metrics.h"

#include <dirent.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdint>
#include <fstream>
#include <optional>

#include "absl/time/time.h"
#include "common/env/memory_budget.h"

namespace ballast::metrics {
namespace {

std::optional<uint64_t> CountOpenDescriptors() {
  constexpr char kDirectory[] = "/proc/self/fd";
  // Since Linux 6.2 the size is the count, which saves listing thousands of connections.
  struct stat info = {};
  if (stat(kDirectory, &info) == 0 && info.st_size > 0) return info.st_size;
  DIR* const directory = opendir(kDirectory);
  if (directory == nullptr) return std::nullopt;
  uint64_t count = 0;
  while (const dirent* const entry = readdir(directory)) count += entry->d_name[0] != '.';
  closedir(directory);
  return count - 1;  // the listing's own
}

}  // namespace

void CollectProcessMetrics(Samples& samples) {
  if (rusage usage = {}; getrusage(RUSAGE_SELF, &usage) == 0) {
    samples.Counter("process_cpu_seconds_total", "User and system CPU time.",
                    absl::ToDoubleSeconds(absl::DurationFromTimeval(usage.ru_utime) +
                                          absl::DurationFromTimeval(usage.ru_stime)));
  }
  int64_t virtual_pages = 0;
  int64_t resident_pages = 0;
  if (std::ifstream("/proc/self/statm") >> virtual_pages >> resident_pages) {
    const int64_t page_bytes = sysconf(_SC_PAGESIZE);
    samples.Gauge("process_resident_memory_bytes", "Resident memory.", resident_pages * page_bytes);
    samples.Gauge("process_virtual_memory_bytes", "Virtual memory.", virtual_pages * page_bytes);
  }
  if (const std::optional<uint64_t> open = CountOpenDescriptors()) {
    samples.Gauge("process_open_fds", "Open file descriptors.", *open);
  }
  if (rlimit limit = {}; getrlimit(RLIMIT_NOFILE, &limit) == 0) {
    samples.Gauge("process_max_fds", "Limit of open file descriptors.", limit.rlim_cur);
  }
  const MemoryBudget budget = ProcessMemoryBudget();
  samples.Gauge("ballast_memory_limit_bytes", "Memory from which the budget is derived.",
                budget.usable_bytes);
  for (const auto& [share, bytes] : budget.Shares()) {
    samples.Gauge("ballast_memory_budget_bytes", "Shares of the memory budget.", bytes,
                  {{"share", share}});
  }
  samples.Gauge("ballast_usable_cpus", "CPUs from which thread counts are derived.",
                ProcessCpuCount());
}

}  // namespace ballast::metrics
