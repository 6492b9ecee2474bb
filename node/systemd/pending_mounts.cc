// SPDX-License-Identifier: Apache-2.0
#include "node/systemd/pending_mounts.h"

#include <glob.h>

#include <fstream>
#include <sstream>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "common/mirror/mount_table.h"
#include "node/systemd/notify.h"

namespace ballast::standalone {
namespace {

// Empty if it cannot be read.
std::string ReadMountFile(const char* path) {
  const std::ifstream file(path);
  std::ostringstream text;
  text << file.rdbuf();
  return text.str();
}

std::vector<std::string> ReadEnabledMountUnits() {
  std::vector<std::string> units;
  glob_t found = {};
  if (glob("/etc/systemd/system/*.{wants,requires}/*.mount", GLOB_BRACE, nullptr, &found) == 0) {
    units.reserve(found.gl_pathc);
    for (size_t i = 0; i < found.gl_pathc; ++i) units.push_back(ReadMountFile(found.gl_pathv[i]));
  }
  globfree(&found);
  return units;
}

}  // namespace

std::string BootMounts(absl::string_view fstab, const std::vector<std::string>& units) {
  std::string mounts;
  for (const absl::string_view line : absl::StrSplit(fstab, '\n', absl::SkipEmpty())) {
    const std::vector<absl::string_view> fields =
        absl::StrSplit(line, absl::ByAnyChar(" \t"), absl::SkipEmpty());
    if (fields.size() > 3 && absl::StrContains(absl::StrCat(",", fields[3], ","), ",noauto,"))
      continue;
    absl::StrAppend(&mounts, line, "\n");
  }
  for (const std::string& unit : units) {
    for (const absl::string_view line : absl::StrSplit(unit, '\n')) {
      const std::vector<absl::string_view> sides = absl::StrSplit(line, absl::MaxSplits('=', 1));
      if (sides.size() != 2 || absl::StripAsciiWhitespace(sides[0]) != "Where") continue;
      const absl::string_view point = absl::StripAsciiWhitespace(sides[1]);
      absl::StrAppend(&mounts, "unit ", absl::StrReplaceAll(point, {{" ", "\\040"}}), "\n");
    }
  }
  return mounts;
}

std::string FindPendingMount(const std::string& path) {
  if (!HasServiceManager()) return "";
  const std::string expected = BootMounts(ReadMountFile("/etc/fstab"), ReadEnabledMountUnits());
  return mirror::MountTable(ReadMountFile("/proc/self/mountinfo")).FindUnmounted(expected, path);
}

std::string WhyUnresponsive(const std::string& path) {
  const std::string point = FindPendingMount(path);
  return point.empty() ? "does not respond" : "waits for a file system to be mounted on " + point;
}

}  // namespace ballast::standalone
