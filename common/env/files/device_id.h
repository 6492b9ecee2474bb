// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "common/env/files/file_system.h"

// Identifiers by which servers of a cluster find out what they share. They are below 2^53, so every
// JSON reader keeps them exact. Thread-safe.

namespace ballast {

// Names the disk below the file system `device` (st_dev). A partition, and a volume on a single
// disk, get the name of that disk; any other file system counts as a disk of its own.
std::string UnderlyingDisk(uint64_t device, const std::string& sysfs = "/sys");

// The same for the directory `path` on that device, which is absolute and has no links. The subvolumes
// of a btrfs, and the datasets of a ZFS pool, have devices of their own but get one name.
std::string DiskOfDirectory(uint64_t device, const std::string& path,
                            const std::string& mounts = "/proc/self/mounts");

// Equal for such directories on one disk of one machine, also across containers, until the machine
// restarts. 0 if unknown. Reads only /proc, /sys and /dev.
uint64_t DeviceId(uint64_t device, const std::string& path);
// The same for any directory; may wait for its disk.
uint64_t DeviceIdOfDirectory(FileSystem& fs, const std::string& directory);

// "ssd" or "hdd", as the kernel reports the disk of that name; empty if it does not.
std::string MediaOfDisk(const std::string& disk, const std::string& sysfs = "/sys");
// The same for any directory; may wait for its disk.
std::string MediaOfDirectory(FileSystem& fs, const std::string& directory);

// Random, not 0, and constant within this process.
uint64_t ProcessId();

}  // namespace ballast
