// SPDX-License-Identifier: Apache-2.0
#include "common/env/process_memory.h"

#include <malloc.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/env/memory_budget.h"
#include "common/env/usable_memory.h"

// Null in programs without jemalloc.
// NOLINTNEXTLINE(readability-identifier-naming)
extern "C" [[gnu::weak]] int mallctl(const char*, void*, size_t*, void*, size_t);

namespace ballast {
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

}  // namespace ballast
