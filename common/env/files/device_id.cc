// SPDX-License-Identifier: Apache-2.0
#include "common/env/files/device_id.h"

#include <mntent.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <filesystem>
#include <fstream>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/crc.h"
#include "common/base/uuid.h"

namespace ballast {
namespace {

constexpr int kVolumeDepthMax = 8;

uint64_t ToJsonSafeId(uint64_t bits) { return (bits >> 11) | 1; }

// `link`: a block device in sysfs. Empty if there is none.
std::string DiskBelow(const std::filesystem::path& link, int depth) {
  std::error_code error;
  std::filesystem::path device = std::filesystem::canonical(link, error);
  if (error || depth > kVolumeDepthMax) return "";
  if (std::filesystem::exists(device / "partition", error)) device = device.parent_path();
  std::set<std::string> disks;
  for (std::filesystem::directory_iterator it(device / "slaves", error), end; !error && it != end;
       it.increment(error)) {
    disks.insert(DiskBelow(it->path(), depth + 1));
  }
  return disks.size() == 1 ? *disks.begin() : device.filename().string();
}

struct MountSource {
  std::string type;
  std::string name;
};

MountSource SourceOfMount(const std::string& path, const std::string& mounts) {
  MountSource source;
  FILE* const table = setmntent(mounts.c_str(), "re");
  if (table == nullptr) return source;
  size_t longest = 0;
  mntent entry = {};
  char line[8192];
  while (getmntent_r(table, &entry, line, sizeof line) != nullptr) {
    const std::string point = absl::StrCat(absl::StripSuffix(entry.mnt_dir, "/"), "/");
    if (point.size() < longest || !absl::StartsWith(path + "/", point)) continue;
    longest = point.size();
    source = {entry.mnt_type, entry.mnt_fsname};
  }
  endmntent(table);
  return source;
}

}  // namespace

std::string UnderlyingDisk(uint64_t device, const std::string& sysfs) {
  const std::string number = absl::StrCat(major(device), ":", minor(device));
  const std::string disk = DiskBelow(absl::StrCat(sysfs, "/dev/block/", number), 0);
  return disk.empty() ? number : disk;
}

std::string DiskOfDirectory(uint64_t device, const std::string& path, const std::string& mounts) {
  const MountSource source = major(device) == 0 ? SourceOfMount(path, mounts) : MountSource();
  if (source.type == "zfs") return "zfs " + source.name.substr(0, source.name.find('/'));
  if (source.type != "btrfs") return UnderlyingDisk(device);
  struct stat block = {};  // a container has no such file
  return stat(source.name.c_str(), &block) == 0 ? UnderlyingDisk(block.st_rdev) : source.name;
}

uint64_t DeviceId(uint64_t device, const std::string& path) {
  std::string boot_id;
  std::ifstream("/proc/sys/kernel/random/boot_id") >> boot_id;
  if (device == 0 || boot_id.empty()) return 0;
  const uint64_t disk = ComputeCrc32c(boot_id + DiskOfDirectory(device, path)).value;
  return ToJsonSafeId((disk << 32) | ComputeCrc32c(boot_id).value);
}

uint64_t DeviceIdOfDirectory(FileSystem& fs, const std::string& directory) {
  const absl::StatusOr<SpaceInfo> space = fs.Space(directory);
  std::error_code error;
  return space.ok() ? DeviceId(space->device, std::filesystem::canonical(directory, error)) : 0;
}

std::string MediaOfDisk(const std::string& disk, const std::string& sysfs) {
  bool rotational = false;
  if (!(std::ifstream(absl::StrCat(sysfs, "/block/", disk, "/queue/rotational")) >> rotational)) {
    return "";
  }
  return rotational ? "hdd" : "ssd";
}

std::string MediaOfDirectory(FileSystem& fs, const std::string& directory) {
  const absl::StatusOr<SpaceInfo> space = fs.Space(directory);
  if (!space.ok() || space->device == 0) return "";
  std::error_code error;
  return MediaOfDisk(DiskOfDirectory(space->device, std::filesystem::canonical(directory, error)));
}

uint64_t ProcessId() {
  static const uint64_t id = ToJsonSafeId(MakeSeed());
  return id;
}

}  // namespace ballast
