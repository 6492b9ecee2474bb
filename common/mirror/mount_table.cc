// SPDX-License-Identifier: Apache-2.0
#include "common/mirror/mount_table.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace ballast::mirror {
namespace {

std::vector<std::string> MountFields(absl::string_view line) {
  std::vector<std::string> fields = absl::StrSplit(line, absl::ByAnyChar(" \t"), absl::SkipEmpty());
  for (std::string& field : fields) {
    absl::StrReplaceAll({{"\\040", " "}, {"\\011", "\t"}, {"\\012", "\n"}, {"\\134", "\\"}},
                        &field);
  }
  return fields;
}

absl::string_view WithoutSlash(absl::string_view path) { return absl::StripSuffix(path, "/"); }

}  // namespace

bool IsWithin(absl::string_view path, absl::string_view directory) {
  return !directory.empty() && absl::ConsumePrefix(&path, WithoutSlash(directory)) &&
         (path.empty() || path.front() == '/');
}

bool IsMountMissing(const Location& before, const Location& now) {
  if (before.mount.empty() || now.mount.empty() || before.inner_path == now.inner_path)
    return false;
  // A container keeps its mount point, which then shows the host's empty mount point.
  if (now.mount == before.mount) return absl::EndsWith(now.inner_path, before.inner_path);
  return now.mount.size() < before.mount.size();
}

MountTable::MountTable(absl::string_view mountinfo) {
  for (const absl::string_view line : absl::StrSplit(mountinfo, '\n')) {
    const std::vector<std::string> fields = MountFields(line);
    if (fields.size() > 4) mounts_.push_back({fields[2], fields[3], fields[4]});
  }
}

MountTable::Mount MountTable::Find(absl::string_view path) const {
  Mount found;
  for (const Mount& mount : mounts_) {
    if (IsWithin(path, mount.point) && mount.point.size() >= found.point.size()) found = mount;
  }
  return found;
}

Location MountTable::Locate(absl::string_view path) const {
  const Mount mount = Find(path);
  return {mount.point,
          absl::StrCat(WithoutSlash(mount.root), path.substr(WithoutSlash(mount.point).size()))};
}

std::string MountTable::DeviceOf(absl::string_view path) const { return Find(path).device; }

std::string MountTable::FindUnmounted(absl::string_view fstab, absl::string_view path) const {
  const std::string mounted = Find(path).point;
  if (mounted.empty()) return "";
  for (const absl::string_view line : absl::StrSplit(fstab, '\n')) {
    const std::vector<std::string> fields = MountFields(line);
    if (fields.size() < 2 || fields[0].starts_with('#')) continue;
    const absl::string_view point = WithoutSlash(fields[1]);
    if (IsWithin(path, point) && point.size() > mounted.size()) return std::string(point);
  }
  return "";
}

}  // namespace ballast::mirror
