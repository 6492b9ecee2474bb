// SPDX-License-Identifier: Apache-2.0
#include <string>
#include <vector>

#include "common/types/ids.h"
#include "tests/support/log_lines.h"
#include "tests/unit/client/stripe_fixture.h"

namespace ballast::client {
namespace {

// The chunk of "k" was written to s1, s2 and s3; s7 and s8 serve its view. The parameter says whether it is
// compressed. A read has no second try.
class BundleReaderTest : public StripeClientTest, public ::testing::WithParamInterface<bool> {
 protected:
  void SetUp() override {
    master_.SetCompression(GetParam());
    options_.chunk_read_retry.tries_max = 1;
    options_.gets_in_flight = 1;
    ASSERT_OK(Put("k", text_));
    view_.handle = ViewOf(ChunkHandle(ChunkOf("k").handle()));
    for (const char* id : {"s7", "s8"}) view_.chain.emplace_back().set_server_id(id);
    ASSERT_OK(chunks_.WriteChunk(view_, StringChunkSource(text_)));
  }

  // Only s3 keeps its replica.
  void FormBundle() {
    master_.HideServer("s1");
    master_.HideServer("s2");
    master_.ChangeChunks("k", [this](v1::ChunkInfo& chunk) {
      chunk.mutable_assemblers()->Assign(view_.chain.begin(), view_.chain.end());
    });
  }

  std::string ServersRead() const {
    std::string servers;
    for (const ChunkReadRequest& read : chunks_.reads()) servers += read.replica.server_id();
    return servers;
  }

  const std::string text_ = ::ballast::testing::LogLines(KiB(400));
  ChunkWriteRequest view_;
};

INSTANTIATE_TEST_SUITE_P(Compressed, BundleReaderTest, ::testing::Bool());

TEST_P(BundleReaderTest, AHealthyReadAsksOnlyTheHolderAndLeavesItIfItIsSilent) {
  FormBundle();
  EXPECT_TRUE(Holds("k", text_));
  ASSERT_EQ(ServersRead(), "s3");
  EXPECT_TRUE(chunks_.reads()[0].leave_if_silent);
}

TEST_P(BundleReaderTest, TheViewReplacesAFailingHolderWithoutAskingTheMaster) {
  FormBundle();
  std::vector<FakeChunks::Faults> cases(7);
  cases[0].down = cases[1].corrupt = cases[2].missing = true;
  cases[3].wrong_bytes = cases[4].too_short = true;
  cases[5].dies_in_read_after = cases[6].stalls_in_read_after = 1;
  for (const FakeChunks::Faults& fault : cases) {
    health_.Works("s3");
    chunks_.Set("s3", [&](auto& faults) { faults = fault; });
    EXPECT_TRUE(Holds("k", text_));
  }
  EXPECT_EQ(master_.calls("GetChunks"), 0);
  EXPECT_EQ(master_.reports().size(), cases.size());
}

TEST_P(BundleReaderTest, FailedServersAreAskedLast) {
  FormBundle();
  for (const char* id : {"s3", "s7"}) chunks_.Set(id, [](auto& faults) { faults.down = true; });
  EXPECT_TRUE(Holds("k", text_));
  EXPECT_TRUE(Holds("k", text_));
  EXPECT_EQ(ServersRead(), "s3s7s8s8");
  chunks_.Set("s3", [](auto& faults) { faults.down = false; });
  chunks_.Set("s8", [](auto& faults) { faults.down = true; });
  EXPECT_TRUE(Holds("k", text_));
}

TEST_P(BundleReaderTest, AListFromBeforeTheBundleIsReplacedAtOnceAndForAllPieces) {
  options_.ordered_piece_bytes = KiB(256);
  for (const char* id : {"s1", "s2"}) chunks_.Set(id, [](auto& faults) { faults.missing = true; });
  chunks_.Set("s3", [](auto& faults) { faults.stalls_in_read_after = 0; });
  chunks_.OnRead([this] { FormBundle(); });
  EXPECT_TRUE(Holds("k", text_));
  ASSERT_EQ(ServersRead(), "s1s2s3s7s7");
  EXPECT_TRUE(chunks_.reads()[2].leave_if_silent);
}

TEST_P(BundleReaderTest, AWrongViewIsNeverReturned) {
  FormBundle();
  master_.HideServer("s3");
  options_.chunk_read_retry.tries_max = 0;
  chunks_.Set("s7", [](auto& faults) { faults.wrong_bytes = true; });
  EXPECT_TRUE(Holds("k", text_));
  chunks_.Set("s8", [](auto& faults) { faults.wrong_bytes = true; });
  EXPECT_THAT(Get("k").status(), HasReason(v1::REASON_CHECKSUM_MISMATCH));
}

}  // namespace
}  // namespace ballast::client
