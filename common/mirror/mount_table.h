// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/strings/string_view.h"

// Tells from the kernel's table of mounts where a directory is stored, without touching its disk.
// Paths are absolute and have no links.

namespace ballast::mirror {

// Whether `path` is `directory` or below it.
bool IsWithin(absl::string_view path, absl::string_view directory);

struct Location {
  std::string mount;       // mount point; empty: unknown
  std::string inner_path;  // from the root of the file system, also behind a bind mount
  friend bool operator==(const Location&, const Location&) = default;
};

// Whether the path now leads to the file system below the one that it had. A replacement that is
// mounted in the same way has the same location.
bool IsMountMissing(const Location& before, const Location& now);

struct Mount {
  std::string point;
  std::string device;     // MAJOR:MINOR; only in mountinfo
  std::string root;       // only in mountinfo
  bool automatic = true;  // not noauto
};

// The content of /proc/self/mountinfo or of /etc/fstab. Malformed lines are skipped.
std::vector<Mount> ParseMounts(absl::string_view text);

class MountTable {
 public:
  explicit MountTable(absl::string_view mountinfo) : mounts_(ParseMounts(mountinfo)) {}

  Location Locate(absl::string_view path) const;
  std::string DeviceOf(absl::string_view path) const;  // MAJOR:MINOR; empty: unknown
  // A mount point of `path` that `fstab` lists and that is not mounted; empty if there is none.
  std::string FindUnmounted(absl::string_view fstab, absl::string_view path) const;

 private:
  Mount Find(absl::string_view path) const;

  std::vector<Mount> mounts_;
};

}  // namespace ballast::mirror
