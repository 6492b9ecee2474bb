// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "common/env/file_system.h"

// Identifiers by which servers of a cluster find out what they share. They are below 2^53, so every
// JSON reader keeps them exact. Thread-safe.

namespace ballast {

// Names the disk below the file system `device` (st_dev). A partition, and a volume on a single
// disk, get the name of that disk; any other file system counts as a disk of its own.
std::string UnderlyingDisk(uint64_t device, const std::string& sysfs = "/sys");

// Equal for file systems on one disk of one machine, also across containers, until the machine
// restarts. 0 if unknown. Reads only /proc and /sys.
uint64_t DeviceId(uint64_t device);
// The same for a directory; may wait for its disk.
uint64_t DeviceIdOfDirectory(FileSystem& fs, const std::string& directory);

// Random, not 0, and constant within this process.
uint64_t ProcessId();

}  // namespace ballast
