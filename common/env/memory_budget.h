// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/types/span.h"

namespace ballast {

// A server with less memory warns at its start.
inline constexpr uint64_t kMemoryBytesMin = uint64_t{256} << 20;

// How a process divides its memory. Each share is a limit for the whole process, not a reservation.
// The shares add up to at most 59/64 of `usable_bytes`; the rest is for code, fixed threads, and the
// tables that grow with buckets and chunks. The figures in parentheses are for 256 MiB.
//
// The shares are fixed. With one pool, every user would need a way to give memory back, and
// consensus could wait behind uploads. Watching the resident size is too slow for a burst.
struct MemoryBudget {
  uint64_t usable_bytes = 0;

  uint64_t transfer_bytes = 0;  // admitted requests, by client/object/transfer_memory.h (48 MiB)
  uint64_t pipeline_bytes = 0;  // further buffers that only make a transfer faster (8 MiB)
  uint64_t hash_bytes = 0;      // bodies that wait to be hashed (4 MiB)
  uint64_t waiting_connection_bytes = 0;  // requests that are queued or paused (40 MiB)
  uint64_t bulk_connection_bytes = 0;     // buffers and pools of the bulk transport (16 MiB)
  uint64_t rpc_buffer_bytes = 0;          // messages that gRPC servers are receiving (32 MiB)
  uint64_t metadata_cache_bytes = 0;      // block cache and memtables (32 MiB)
  uint64_t log_bytes = 0;                 // consensus log entries (8 MiB)
  uint64_t queue_bytes = 0;               // log lines, events and other queued items (4 MiB)
  uint64_t document_bytes = 0;            // XML and JSON that is parsed, and listings (32 MiB)
  uint64_t connection_bytes = 0;          // HTTP connections between requests, and heads (12 MiB)

  // Of the S3 port: twice the requests that `waiting_connection_bytes` lets wait (512).
  int handler_threads_max = 0;

  // Each share with its name in metrics.
  std::vector<std::pair<const char*, uint64_t>> Shares() const;
};

// Below half of kMemoryBytesMin the shares shrink no further.
MemoryBudget PlanMemoryBudget(uint64_t usable_bytes);

// The budget for UsableMemoryBytes(), or for what SetProcessMemoryBytes was given. Thread-safe and
// cheap. Flags may change it, so do not use it for the default value of an option.
MemoryBudget ProcessMemoryBudget();
// Affects what is created afterwards. 0 restores the detected limit.
void SetProcessMemoryBytes(uint64_t bytes);

// UsableCpuCount() at the first call: the CPU quota, rounded up, or the affinity mask. At least 1.
int ProcessCpuCount();

// For the beginning of a server's main, after TuneBulkMemory: SetProcessMemoryBytes, and limits on
// the free memory that the allocator keeps and on stacks. Logs MemoryWarning.
void AdoptMemoryBudget(uint64_t configured_bytes);

// Empty if `usable_bytes` is at least the minimum.
std::string MemoryWarning(uint64_t usable_bytes);

// With a small budget, returns the free blocks that the allocator keeps for this thread, and keeps
// none from then on. For threads of which there may be hundreds.
void LimitThreadCache();

// Returns the whole pages of `buffer` that lie outside `kept`, a part of it, to the system. They
// stay allocated, and lose their content.
void DiscardPagesAround(absl::Span<char> buffer, absl::Span<const char> kept);

// Memory of this process that is in use; 0 if it cannot be told.
uint64_t ProcessResidentBytes();

// The lower of RLIMIT_DATA and RLIMIT_AS, or UINT64_MAX. Both count what is mapped, used or not.
uint64_t MappedBytesMax();

// The memory that this process may use: the least of the machine's, the limits of its control group
// and that group's ancestors, and a quarter of MappedBytesMax. The other three quarters are for
// stacks, libraries and the allocator's unused mappings. /proc and /sys are read below `root`.
uint64_t UsableMemoryBytes(const std::string& root = "");

// The CPUs that this process may use: the least of its affinity mask and the quotas of the same
// groups, rounded up.
int UsableCpuCount(const std::string& root = "");

}  // namespace ballast
