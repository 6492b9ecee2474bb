// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/process/pending_mounts.h"

#include <glob.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "common/mirror/mount_table.h"
#include "programs/ballastd/process/systemd.h"

namespace ballast::standalone {
namespace {

std::vector<std::string> ReadEnabledMountUnits() {
  std::vector<std::string> units;
  glob_t found = {};
  if (glob("/etc/systemd/system/*.{wants,requires}/*.mount", GLOB_BRACE, nullptr, &found) == 0) {
    units.reserve(found.gl_pathc);
    for (size_t i = 0; i < found.gl_pathc; ++i) units.push_back(ReadSystemFile(found.gl_pathv[i]));
  }
  globfree(&found);
  return units;
}

// Follows links such as /srv -> var/srv, but only on the root file system, because any other may hang.
std::string ResolveMountPoint(const std::string& point, const mirror::MountTable& mounts) {
  std::filesystem::path resolved;
  for (const std::filesystem::path& name : std::filesystem::path(point)) {
    resolved /= name;
    if (mounts.Locate(resolved.string()).mount != "/") continue;
    std::error_code error;
    const std::filesystem::path target = std::filesystem::read_symlink(resolved, error);
    if (!error) resolved = (resolved.parent_path() / target).lexically_normal();
  }
  return (resolved.has_filename() ? resolved : resolved.parent_path()).string();
}

}  // namespace

std::string ReadSystemFile(const char* path) {
  const std::ifstream file(path);
  std::ostringstream text;
  text << file.rdbuf();
  return text.str();
}

std::vector<std::string> BootMountPoints(absl::string_view fstab,
                                         const std::vector<std::string>& units) {
  std::vector<std::string> points;
  for (const mirror::Mount& mount : mirror::ParseMounts(fstab)) {
    if (mount.automatic) points.push_back(mount.point);
  }
  for (const std::string& unit : units) {
    for (const absl::string_view line : absl::StrSplit(unit, '\n')) {
      const std::vector<absl::string_view> sides = absl::StrSplit(line, absl::MaxSplits('=', 1));
      if (sides.size() != 2 || absl::StripAsciiWhitespace(sides[0]) != "Where") continue;
      points.emplace_back(absl::StripAsciiWhitespace(sides[1]));
    }
  }
  std::erase_if(points, [](const std::string& point) { return !point.starts_with('/'); });
  return points;
}

std::string FindPendingMount(const std::string& path) {
  if (!HasServiceManager()) return "";
  const mirror::MountTable mounts(ReadSystemFile("/proc/self/mountinfo"));
  const std::string mounted = mounts.Locate(path).mount;
  if (mounted.empty()) return "";
  for (const std::string& given :
       BootMountPoints(ReadSystemFile("/etc/fstab"), ReadEnabledMountUnits())) {
    std::string point = ResolveMountPoint(given, mounts);
    if (mirror::IsWithin(path, point) && point.size() > mounted.size()) return point;
  }
  return "";
}

std::string WhyUnresponsive(const std::string& path) {
  const std::string point = FindPendingMount(path);
  return point.empty() ? "does not respond" : "waits for a file system to be mounted on " + point;
}

}  // namespace ballast::standalone
