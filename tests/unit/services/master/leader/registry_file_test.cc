// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/member.h"

#include "gtest/gtest.h"
#include "tests/support/hex_example.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/status_matchers.h"

namespace ballast::master {
namespace {

using testing::StatusIs;

constexpr char kPath[] = "/registry";

v1::Registry Example() {
  v1::Registry registry;
  registry.set_version(3);
  v1::RegisteredServer& server = *registry.add_servers();
  server.set_server_id("11111111-7b0e-4d0a-9a53-0d2b1f7c8e11");
  server.set_server_index(1);
  server.set_address("a:1");
  server.set_state(v1::SERVER_STATE_ACTIVE);
  server.set_boot_epoch(2);
  registry.mutable_settings()->set_grace_ms(600'000);
  return registry;
}

TEST(RegistryFileTest, IsReadAsItWasWritten) {
  testing::MemFileSystem fs;
  EXPECT_THAT(ReadRegistryFile(fs, kPath), StatusIs(absl::StatusCode::kNotFound));
  ASSERT_OK(WriteRegistryFile(fs, kPath, Example()));
  fs.Crash(nullptr);
  ASSERT_OK_AND_ASSIGN(const v1::Registry read, ReadRegistryFile(fs, kPath));
  EXPECT_EQ(read.SerializeAsString(), Example().SerializeAsString());
}

TEST(RegistryFileTest, HasTheFormatOfItsDocument) {
  testing::MemFileSystem fs;
  ASSERT_OK(WriteRegistryFile(fs, kPath, Example()));
  ASSERT_OK_AND_ASSIGN(const std::string bytes, ReadFile(fs, kPath));
  EXPECT_EQ(testing::HexDump(bytes), testing::HexExample("services/master/FORMATS.md", "registry"));
}

TEST(RegistryFileTest, NoChangedBitAndNoCutIsOverlooked) {
  testing::MemFileSystem fs;
  ASSERT_OK(WriteRegistryFile(fs, kPath, Example()));
  ASSERT_OK_AND_ASSIGN(const std::string bytes, ReadFile(fs, kPath));
  for (size_t i = 0; i < bytes.size(); ++i) {
    std::string changed = bytes;
    changed[i] = static_cast<char>(changed[i] ^ 1);
    ASSERT_OK(WriteFileAtomically(fs, kPath, changed));
    EXPECT_THAT(ReadRegistryFile(fs, kPath), StatusIs(absl::StatusCode::kDataLoss)) << i;
    ASSERT_OK(WriteFileAtomically(fs, kPath, bytes.substr(0, i)));
    EXPECT_THAT(ReadRegistryFile(fs, kPath), StatusIs(absl::StatusCode::kDataLoss)) << i;
  }
}

}  // namespace
}  // namespace ballast::master
