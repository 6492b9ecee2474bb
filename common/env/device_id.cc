// SPDX-License-Identifier: Apache-2.0
#include "common/env/device_id.h"

#include <sys/sysmacros.h>

#include <filesystem>
#include <fstream>
#include <set>

#include "absl/strings/str_cat.h"
#include "common/base/crc32c.h"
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

}  // namespace

std::string UnderlyingDisk(uint64_t device, const std::string& sysfs) {
  const std::string number = absl::StrCat(major(device), ":", minor(device));
  const std::string disk = DiskBelow(absl::StrCat(sysfs, "/dev/block/", number), 0);
  return disk.empty() ? number : disk;
}

uint64_t DeviceId(uint64_t device) {
  std::string boot_id;
  std::ifstream("/proc/sys/kernel/random/boot_id") >> boot_id;
  if (device == 0 || boot_id.empty()) return 0;
  const uint64_t disk = ComputeCrc32c(boot_id + UnderlyingDisk(device)).value;
  return ToJsonSafeId((disk << 32) | ComputeCrc32c(boot_id).value);
}

uint64_t DeviceIdOfDirectory(FileSystem& fs, const std::string& directory) {
  const absl::StatusOr<SpaceInfo> space = fs.Space(directory);
  return space.ok() ? DeviceId(space->device) : 0;
}

uint64_t ProcessId() {
  static const uint64_t id = ToJsonSafeId(MakeSeed());
  return id;
}

}  // namespace ballast
