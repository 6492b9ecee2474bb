// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/strings/string_view.h"

// The unit cannot depend on the mounts of the disks: it does not know them, and a dead one would keep
// the others from serving. Instead, DiskProbe treats a directory as hung while its mount is pending, so
// that nothing reads or writes what is below the mount point.

namespace ballast::standalone {

// Files in /proc have no size. Empty if it cannot be read.
std::string ReadSystemFile(const char* path);

// The mount points of a boot: those in `fstab` without noauto, and those of `units`, which are the
// contents of enabled mount units. Pure.
std::vector<std::string> BootMountPoints(absl::string_view fstab,
                                         const std::vector<std::string>& units);

// The mount point among those that `path` needs and that is not mounted. Empty if there is none, or no
// service manager. `path` is absolute, has no links, and is not touched.
std::string FindPendingMount(const std::string& path);

// Why a start does not touch that directory; continues a sentence that begins with its name.
std::string WhyUnresponsive(const std::string& path);

}  // namespace ballast::standalone
