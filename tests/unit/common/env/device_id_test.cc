// SPDX-License-Identifier: Apache-2.0
#include "common/env/files/device_id.h"

#include <sys/sysmacros.h>

#include <filesystem>
#include <fstream>

#include "common/base/uuid.h"
#include "gtest/gtest.h"

namespace ballast {
namespace {

TEST(DeviceIdTest, PartitionsAndVolumesOfOneDiskAreThatDisk) {
  const std::filesystem::path sys = std::filesystem::temp_directory_path() / MakeUuid();
  const auto link = [&](const std::string& from, const std::string& to) {
    create_directories(sys / to);
    create_directories((sys / from).parent_path());
    create_directory_symlink(sys / to, sys / from);
  };
  link("dev/block/8:1", "sda/sda1");
  link("dev/block/8:2", "sda/sda2");
  link("dev/block/8:16", "sdb");
  std::ofstream(sys / "sda/sda1/partition") << 1;
  std::ofstream(sys / "sda/sda2/partition") << 2;
  link("dev/block/253:0", "dm-0");
  link("dm-0/slaves/sda2", "sda/sda2");
  link("dev/block/9:0", "md0");
  link("md0/slaves/sda1", "sda/sda1");
  link("md0/slaves/sdb", "sdb");
  EXPECT_EQ(UnderlyingDisk(makedev(8, 1), sys), "sda");
  EXPECT_EQ(UnderlyingDisk(makedev(253, 0), sys), "sda");
  EXPECT_EQ(UnderlyingDisk(makedev(8, 16), sys), "sdb");
  EXPECT_EQ(UnderlyingDisk(makedev(9, 0), sys), "md0");
  EXPECT_EQ(UnderlyingDisk(makedev(0, 42), sys), "0:42");
  for (const auto& [disk, rotational] : {std::pair("sda", 1), {"sdb", 0}}) {
    create_directories(sys / "block" / disk / "queue");
    std::ofstream(sys / "block" / disk / "queue/rotational") << rotational << "\n";
  }
  EXPECT_EQ(MediaOfDisk("sda", sys), "hdd");
  EXPECT_EQ(MediaOfDisk("sdb", sys), "ssd");
  EXPECT_EQ(MediaOfDisk("0:42", sys), "");
  remove_all(sys);
}

TEST(DeviceIdTest, SubvolumesAndDatasetsShareTheirDisk) {
  const std::filesystem::path mounts = std::filesystem::temp_directory_path() / MakeUuid();
  std::ofstream(mounts) << "/dev/absent1 / btrfs rw 0 0\n"
                           "/dev/absent1 /srv/a\\040b btrfs rw,subvol=/a 0 0\n"
                           "/dev/absent2 /srv/other btrfs rw 0 0\n"
                           "tank/a /tank/a zfs rw 0 0\n"
                           "tank/deep/b /tank/b zfs rw 0 0\n"
                           "fast /fast zfs rw 0 0\n"
                           "tmpfs /tank/a/memory tmpfs rw 0 0\n";
  unsigned number = 1000;
  const auto disk = [&](const char* path) {
    return DiskOfDirectory(makedev(0, ++number), path, mounts);
  };
  EXPECT_EQ(disk("/srv/a b/data"), disk("/srv/others"));
  EXPECT_NE(disk("/srv/a b/data"), disk("/srv/other"));
  EXPECT_EQ(disk("/tank/a"), disk("/tank/b/data"));
  EXPECT_NE(disk("/tank/a"), disk("/fast"));
  EXPECT_NE(disk("/tank/a"), disk("/tank/a/memory"));
  remove(mounts);
}

TEST(DeviceIdTest, IsEqualOnlyWithinOneDevice) {
  FileSystem& fs = PosixFileSystem();
  EXPECT_EQ(DeviceIdOfDirectory(fs, "/proc"), DeviceIdOfDirectory(fs, "/proc/self"));
  EXPECT_NE(DeviceIdOfDirectory(fs, "/proc"), DeviceIdOfDirectory(fs, "/"));
  EXPECT_EQ(DeviceIdOfDirectory(fs, "/proc/missing"), 0u);
  EXPECT_EQ(DeviceId(0, "/"), 0u);
}

}  // namespace
}  // namespace ballast
