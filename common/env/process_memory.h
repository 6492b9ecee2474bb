// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/types/span.h"

namespace ballast {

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
