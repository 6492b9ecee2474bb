// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

namespace ballast {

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
