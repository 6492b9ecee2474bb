// SPDX-License-Identifier: Apache-2.0
#include "common/env/usable_memory.h"

#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "gtest/gtest.h"

namespace ballast {
namespace {

TEST(UsableMemoryTest, IsTheLeastLimitOfTheControlGroupAndItsAncestors) {
  const std::string root = ::testing::TempDir() + "usable_memory" + std::to_string(getpid());
  const auto write = [&root](const std::string& path, const char* text) {
    std::filesystem::create_directories(std::filesystem::path(root + path).parent_path());
    std::ofstream(root + path) << text;
  };
  EXPECT_GT(UsableMemoryBytes(root), 3000U);
  write("/proc/self/cgroup", "1:name=systemd:/x\n0::/a/b\n");
  write("/sys/fs/cgroup/a/b/memory.max", "max\n");
  write("/sys/fs/cgroup/a/memory.max", "3000\n");
  EXPECT_EQ(UsableMemoryBytes(root), 3000U);
  write("/sys/fs/cgroup/memory.max", "2000\n");
  EXPECT_EQ(UsableMemoryBytes(root), 2000U);
  write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "1000\n");
  EXPECT_EQ(UsableMemoryBytes(root), 1000U);
  std::filesystem::remove_all(root);
}

}  // namespace
}  // namespace ballast
