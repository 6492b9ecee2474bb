// SPDX-License-Identifier: Apache-2.0

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "common/env/memory_budget.h"
#include "gtest/gtest.h"

namespace ballast {
namespace {

TEST(UsableMemoryTest, IsTheLeastLimitOfTheControlGroupAndItsAncestors) {
  const std::string root = ::testing::TempDir() + "usable_memory" + std::to_string(getpid());
  const auto write = [&root](const std::string& path, const char* text) {
    std::filesystem::create_directories(std::filesystem::path(root + path).parent_path());
    std::ofstream(root + path) << text;
  };
  EXPECT_GT(UsableMemoryBytes(root), 4096U);
  write("/proc/meminfo", "MemTotal:              4 kB\nMemFree:               1 kB\n");
  EXPECT_EQ(UsableMemoryBytes(root), 4096U);
  write("/proc/self/cgroup", "1:name=systemd:/x\n0::/a/b\n");
  write("/sys/fs/cgroup/a/b/memory.max", "max\n");
  write("/sys/fs/cgroup/a/memory.max", "3000\n");
  EXPECT_EQ(UsableMemoryBytes(root), 3000U);
  write("/sys/fs/cgroup/memory.max", "2000\n");
  EXPECT_EQ(UsableMemoryBytes(root), 2000U);
  write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "1000\n");
  EXPECT_EQ(UsableMemoryBytes(root), 1000U);
  write("/proc/self/cgroup", "4:memory:/pods/one\n3:pids:/other\n0::/a/b\n");
  write("/sys/fs/cgroup/memory/other/memory.limit_in_bytes", "1\n");
  write("/sys/fs/cgroup/memory/pods/memory.limit_in_bytes", "900\n");
  EXPECT_EQ(UsableMemoryBytes(root), 900U);
  write("/sys/fs/cgroup/a/b/memory.high", "800\n");
  EXPECT_EQ(UsableMemoryBytes(root), 800U);
  std::filesystem::remove_all(root);
}

TEST(UsableMemoryTest, CpusFollowTheQuotaRoundedUp) {
  const std::string root = ::testing::TempDir() + "usable_cpus" + std::to_string(getpid());
  const auto count_with = [&root](const std::string& path, const char* text) {
    std::filesystem::create_directories(std::filesystem::path(root + path).parent_path());
    std::ofstream(root + path) << text;
    return UsableCpuCount(root);
  };
  const int all = count_with("/proc/self/cgroup", "2:cpu,cpuacct:/old\n0::/a/b\n");
  EXPECT_EQ(count_with("/sys/fs/cgroup/a/cpu.max", "25000 100000\n"), 1);
  EXPECT_EQ(count_with("/sys/fs/cgroup/a/cpu.max", "110000 100000\n"), std::min(all, 2));
  EXPECT_EQ(count_with("/sys/fs/cgroup/a/cpu.max", "max 100000\n"), all);
  EXPECT_EQ(count_with("/sys/fs/cgroup/cpu/old/cpu.cfs_period_us", "100000\n"), all);
  EXPECT_EQ(count_with("/sys/fs/cgroup/cpu/old/cpu.cfs_quota_us", "-1\n"), all);
  EXPECT_EQ(count_with("/sys/fs/cgroup/cpu/old/cpu.cfs_quota_us", "100000\n"), 1);
  std::filesystem::remove_all(root);
}

}  // namespace
}  // namespace ballast
