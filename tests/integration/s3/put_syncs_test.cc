// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <string>

#include "client/master/metadata_client.h"
#include "client/public/client.h"
#include "gtest/gtest.h"
#include "tests/integration/s3/store_harness.h"

namespace ballast::harness {
namespace {

class PutSyncsTest : public ::testing::Test {
 protected:
  PutSyncsTest() { root_.Put("/bucket").Must(); }

  v1::GetGroupStatusResponse Group() {
    return store_.client()
        .metadata()
        .AskAnyGroup<v1::GetGroupStatusResponse>(v1::GetGroupStatusRequest(), {})
        .value();
  }
  // Of so many PUTs. Background jobs can only add entries.
  uint64_t FewestEntries(int puts, size_t bytes) {
    uint64_t fewest = UINT64_MAX;
    std::string body;
    for (int i = 0; i < puts; ++i) {
      body.assign(bytes, static_cast<char>('a' + i));
      const uint64_t before = Group().applied_index();
      root_.Put("/bucket/key", body).Must();
      fewest = std::min(fewest, Group().applied_index() - before);
    }
    EXPECT_TRUE(root_.Get("/bucket/key").body == body);
    return fewest;
  }

  TestStore store_;
  const Actor root_ = store_.Root();
};

TEST_F(PutSyncsTest, TheFirstPutsOfAStoreWaitForOneLogEntryInAnyShard) {
  const std::string body(KiB(256), 'x');
  root_.Put("/bucket/first", body).Must();
  const v1::GetGroupStatusResponse before = Group();
  int with_one_entry = 0;
  for (int i = 0; i < 8; ++i) {
    const uint64_t index = Group().applied_index();
    root_.Put("/bucket/" + std::to_string(i), body).Must();
    if (Group().applied_index() == index + 1) ++with_one_entry;
  }
  EXPECT_GE(with_one_entry, 5) << "background jobs add a few entries";
  EXPECT_EQ(Group().session_count(), before.session_count());
}

TEST_F(PutSyncsTest, ARepeatedPutWaitsForOneLogEntryForEachChunk) {
  // The commit takes an entry of its own if it overtakes the other chunk's seal.
  EXPECT_TRUE(Eventually([&] { return FewestEntries(1, MiB(9)) <= 2; }));
  EXPECT_EQ(FewestEntries(3, MiB(8)), 1u);
  EXPECT_TRUE(Eventually([&] { return FewestEntries(1, MiB(64)) <= 8; }));
  EXPECT_EQ(Group().draft_count(), 0u);
}

TEST_F(PutSyncsTest, AWriteWithASpareKeepsItsConditions) {
  ASSERT_EQ(FewestEntries(15, KiB(16)), 1u);
  client::PutOptions put;
  put.if_generation_match =
      store_.client().metadata().Stat("bucket/key", {}).value().object().generation();
  put.guard = [&](uint64_t epoch_min) -> absl::StatusOr<uint64_t> {
    root_.Put("/bucket/key", "meanwhile").Must();
    return epoch_min;
  };
  const std::string body(KiB(16), 'z');
  EXPECT_EQ(
      ReasonOf(store_.client().Put("bucket/key", *client::MakeStringSource(body), put).status()),
      v1::REASON_GENERATION_MISMATCH);
  EXPECT_EQ(root_.Get("/bucket/key").body, "meanwhile");
  EXPECT_EQ(Group().draft_count(), 0u);
}

}  // namespace
}  // namespace ballast::harness
