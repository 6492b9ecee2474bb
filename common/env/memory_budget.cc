// SPDX-License-Identifier: Apache-2.0
#include "common/env/memory_budget.h"

#include <malloc.h>
#include <pthread.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <fstream>
#include <memory>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"

// Null in programs without jemalloc.
// NOLINTNEXTLINE(readability-identifier-naming)
extern "C" [[gnu::weak]] int mallctl(const char*, void*, size_t*, void*, size_t);

namespace ballast {
namespace {

std::atomic<uint64_t> configured_memory_bytes{0};

}  // namespace

std::vector<std::pair<const char*, uint64_t>> MemoryBudget::Shares() const {
  return {{"transfers", transfer_bytes},
          {"pipelines", pipeline_bytes},
          {"hashing", hash_bytes},
          {"waiting_connections", waiting_connection_bytes},
          {"bulk_connections", bulk_connection_bytes},
          {"rpc_buffers", rpc_buffer_bytes},
          {"metadata_cache", metadata_cache_bytes},
          {"consensus_log", log_bytes},
          {"queues", queue_bytes},
          {"documents", document_bytes},
          {"connections", connection_bytes}};
}

MemoryBudget PlanMemoryBudget(uint64_t usable_bytes) {
  const uint64_t unit = std::max(usable_bytes, kMemoryBytesMin / 2) / 64;
  // Beyond its ceiling, a share is of more use as page cache.
  return {.usable_bytes = usable_bytes,
          .transfer_bytes = std::min(12 * unit, GiB(4)),
          .pipeline_bytes = std::min(2 * unit, MiB(128)),
          .hash_bytes = std::min(unit, MiB(32)),
          .waiting_connection_bytes = std::min(10 * unit, GiB(4)),
          .bulk_connection_bytes = std::min(4 * unit, GiB(1)),
          .rpc_buffer_bytes = std::min(8 * unit, GiB(4)),
          .metadata_cache_bytes = std::min(8 * unit, MiB(192)),
          .log_bytes = std::min(2 * unit, MiB(64)),
          .queue_bytes = std::min(unit, MiB(32)),
          .document_bytes = std::min(8 * unit, GiB(4)),
          .connection_bytes = std::min(3 * unit, GiB(1)),
          .handler_threads_max = static_cast<int>(std::min<uint64_t>(unit / KiB(8), 4096))};
}

MemoryBudget ProcessMemoryBudget() {
  static const uint64_t kDetectedBytes = UsableMemoryBytes();
  const uint64_t configured = configured_memory_bytes;
  return PlanMemoryBudget(configured != 0 ? configured : kDetectedBytes);
}

void SetProcessMemoryBytes(uint64_t bytes) { configured_memory_bytes = bytes; }

int ProcessCpuCount() {
  static const int kCount = UsableCpuCount();
  return kCount;
}

namespace {

// Below the first, freed pages are returned at once; below the second, within a second.
constexpr uint64_t kAllocatorCachingBytesMin = GiB(1);
constexpr uint64_t kAllocatorDefaultsBytesMin = GiB(4);

template <typename Value>
void SetJemallocControl(const std::string& name, Value value) {
  if (mallctl != nullptr) mallctl(name.c_str(), nullptr, nullptr, &value, sizeof(value));
}

void LimitAllocator(uint64_t usable_bytes) {
  if (usable_bytes >= kAllocatorDefaultsBytesMin) return;
  const bool caches = usable_bytes >= kAllocatorCachingBytesMin;
  if (mallctl == nullptr) {
    mallopt(M_ARENA_MAX, 2);
    if (caches) return;
    mallopt(M_MMAP_THRESHOLD, static_cast<int>(KiB(512)));
    mallopt(M_TRIM_THRESHOLD, static_cast<int>(MiB(2)));
    return;
  }
  const ssize_t decay_ms = caches ? 1000 : 0;
  SetJemallocControl("arenas.dirty_decay_ms", decay_ms);  // of those that do not exist yet
  unsigned arenas = 0;
  size_t size = sizeof(arenas);
  mallctl("arenas.narenas", &arenas, &size, nullptr, 0);
  for (unsigned i = 0; i < arenas; ++i) {
    SetJemallocControl(absl::StrCat("arena.", i, ".dirty_decay_ms"), decay_ms);
  }
}

// Where a stack counts whether it is used or not, those of the S3 port's threads then take a quarter
// of the limit. It applies to the threads of libraries too.
void LimitStacks() {
  constexpr size_t kStackBytes = KiB(512);
  pthread_attr_t attributes;
  if (MappedBytesMax() == UINT64_MAX || pthread_getattr_default_np(&attributes) != 0) return;
  pthread_attr_setstacksize(&attributes, kStackBytes);
  pthread_setattr_default_np(&attributes);
  pthread_attr_destroy(&attributes);
}

void DiscardPages(absl::Span<char> range) {
  const auto page_bytes = static_cast<size_t>(sysconf(_SC_PAGESIZE));
  void* begin = range.data();
  size_t bytes = range.size();
  if (std::align(page_bytes, page_bytes, begin, bytes) == nullptr) return;
  madvise(begin, bytes / page_bytes * page_bytes, MADV_DONTNEED);
}

}  // namespace

void AdoptMemoryBudget(uint64_t configured_bytes) {
  SetProcessMemoryBytes(configured_bytes);
  const uint64_t usable_bytes = ProcessMemoryBudget().usable_bytes;
  LimitAllocator(usable_bytes);
  LimitStacks();
  // A huge page makes 2 MiB of a thread's stack or of a released buffer resident.
  if (usable_bytes < kAllocatorCachingBytesMin) prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0);
  if (const std::string warning = MemoryWarning(usable_bytes); !warning.empty()) {
    LogWarning("memory.below_minimum", {{"why", warning}});
  }
}

std::string MemoryWarning(uint64_t usable_bytes) {
  if (usable_bytes >= kMemoryBytesMin) return "";
  return absl::StrCat("this process may use ", FormatBytes(usable_bytes),
                      " of memory, less than the minimum of ", FormatBytes(kMemoryBytesMin),
                      ", and may be killed under load; raise its memory limit or --memory-bytes");
}

void LimitThreadCache() {
  thread_local bool done = false;
  if (std::exchange(done, true)) return;
  if (ProcessMemoryBudget().usable_bytes < kAllocatorCachingBytesMin) {
    SetJemallocControl("thread.tcache.enabled", false);
  }
}

void DiscardPagesAround(absl::Span<char> buffer, absl::Span<const char> kept) {
  const auto offset = static_cast<size_t>(kept.data() - buffer.data());
  DiscardPages(buffer.first(offset));
  DiscardPages(buffer.subspan(offset + kept.size()));
}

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

uint64_t ProcessResidentBytes() {
  uint64_t total_pages = 0;
  uint64_t resident_pages = 0;
  std::ifstream("/proc/self/statm") >> total_pages >> resident_pages;
  return resident_pages * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
}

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
