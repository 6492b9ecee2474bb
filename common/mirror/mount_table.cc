// SPDX-License-Identifier: Apache-2.0
#include "common/mirror/mount_table.h"

#include <libmount/libmount.h>
#include <sys/sysmacros.h>

#include <cstdio>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/check.h"

namespace ballast::mirror {
namespace {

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

std::vector<Mount> ParseMounts(absl::string_view text) {
  std::string buffer(text);
  FILE* const stream = fmemopen(buffer.data(), buffer.size(), "r");
  libmnt_table* const table = mnt_new_table();
  libmnt_iter* const position = mnt_new_iter(MNT_ITER_FORWARD);
  CHECK(stream != nullptr && table != nullptr && position != nullptr) << "out of memory";
  mnt_table_parse_stream(table, stream, "mounts");
  std::vector<Mount> mounts;
  for (libmnt_fs* entry = nullptr; mnt_table_next_fs(table, position, &entry) == 0;) {
    const dev_t device = mnt_fs_get_devno(entry);
    mounts.push_back({.point = std::string(absl::NullSafeStringView(mnt_fs_get_target(entry))),
                      .device = absl::StrCat(major(device), ":", minor(device)),
                      .root = std::string(absl::NullSafeStringView(mnt_fs_get_root(entry))),
                      .automatic = mnt_fs_get_option(entry, "noauto", nullptr, nullptr) != 0});
  }
  mnt_free_iter(position);
  mnt_unref_table(table);
  (void)std::fclose(stream);
  return mounts;
}

Mount MountTable::Find(absl::string_view path) const {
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
  for (const Mount& listed : ParseMounts(fstab)) {
    const absl::string_view point = WithoutSlash(listed.point);
    if (IsWithin(path, point) && point.size() > mounted.size()) return std::string(point);
  }
  return "";
}

}  // namespace ballast::mirror
