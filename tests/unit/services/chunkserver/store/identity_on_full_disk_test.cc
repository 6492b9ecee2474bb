// SPDX-License-Identifier: Apache-2.0
#include <memory>
#include <string>

#include "common/base/byte_units.h"
#include "gtest/gtest.h"
#include "services/chunkserver/store/server_identity.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/status_matchers.h"

namespace ballast::chunkserver {
namespace {

TEST(IdentityOnFullDiskTest, CountsStartsAndKeepsFences) {
  constexpr char kHome[] = "/full";
  testing::MemFileSystem fs;
  fs.SetSpace(MiB(1));
  ASSERT_OK(FormatFolder(fs, kHome, "6f1c0c52-7b0e-4d0a-9a53-0d2b1f7c8e11",
                         "11111111-7b0e-4d0a-9a53-0d2b1f7c8e11"));
  ASSERT_OK(ServerIdentity::Open(fs, kHome));
  ASSERT_OK(WriteFileAtomically(fs, "/foreign", std::string(fs.Space("/")->free_bytes, 'f')));
  FenceTable fences;
  for (uint64_t start = 2; start < 20; ++start) {
    ASSERT_OK_AND_ASSIGN(const auto identity, ServerIdentity::Open(fs, kHome));
    EXPECT_EQ(identity->boot_epoch(), start);
    for (uint32_t shard = 0; shard < 256; ++shard) {
      ASSERT_TRUE(fences.Admit(ShardId(shard), {ConfigVersion(1), RaftTerm(start)}));
    }
    ASSERT_OK(identity->StoreFences(fences.Encode()));
    fs.Crash(nullptr);
    ASSERT_OK_AND_ASSIGN(const FenceTable stored, identity->LoadFences());
    EXPECT_EQ(stored.Highest(ShardId(7)), fences.Highest(ShardId(7)));
  }
}

}  // namespace
}  // namespace ballast::chunkserver
