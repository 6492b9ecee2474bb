// SPDX-License-Identifier: Apache-2.0
// Chunks whose copy or deletion keeps failing are retried with backoff, are reported, and delay no others.
#include <set>
#include <string>

#include "absl/strings/str_join.h"
#include "tests/unit/services/master/leader/healing_fixture.h"

namespace ballast::master {
namespace {

class FailingChunksTest : public HealingTest {
 protected:
  FailingChunksTest() : HealingTest({.reasons_max = 2, .back_offs_max = 2}) {}

  void Start(uint32_t count) {
    StartServers(count);
    Eager();
    for (auto& disk : servers_) {
      disk->intercept = [this](const v1::Command& command, v1::CommandResult& result) {
        if (command.has_verify() || !bad_.contains(ChunkHandle(command.handle()))) return false;
        ++failures_;
        result.set_code(static_cast<uint32_t>(CodeOf(v1::REASON_COPY_FAILED)));
        result.set_reason(v1::REASON_COPY_FAILED);
        result.set_text("bad sector");
        return true;
      };
    }
  }
  std::string Stuck() { return absl::StrJoin(leader().report.State(0).stuck(), "\n"); }

  std::set<ChunkHandle> bad_;
  size_t failures_ = 0;
};

TEST_F(FailingChunksTest, MoreUrgentRepairsThanTheTableOfReasonsHoldsDelayNoOtherRepairOrDrain) {
  Start(4);
  for (int i = 0; i < 60; ++i) bad_.insert(Store({1}).handle);
  sim_.RunFor(absl::Seconds(20));
  EXPECT_EQ(Stuck(), "");
  const ChunkHandle good = Store({1, 2}).handle;
  SetRegistry({{2, v1::SERVER_STATE_DRAINING}});
  sim_.RunFor(absl::Minutes(4));
  EXPECT_THAT(Holders(good), ::testing::ElementsAre(1, 3, 4));
  EXPECT_LE(failures_, 10 * bad_.size());
  EXPECT_THAT(Stuck(), ::testing::ContainsRegex("repair .* 60 chunks.*bad sector"));
  bad_.clear();
  leader().repair.ReleaseBreaker();
  sim_.RunFor(absl::Seconds(15));
  EXPECT_EQ(Stuck(), "");
}

TEST_F(FailingChunksTest, AChunkThatIsDeletedIsNoLongerReported) {
  Start(3);
  const Written written = Store({1});
  bad_.insert(written.handle);
  sim_.RunFor(absl::Minutes(4));
  EXPECT_NE(Stuck(), "");
  Abort(written);
  sim_.RunFor(absl::Seconds(5));
  EXPECT_EQ(Stuck(), "");
}

TEST_F(FailingChunksTest, GarbageThatCannotBeDeletedIsReportedAndDelaysNoOther) {
  Start(3);
  const Written bad = Store({1, 2, 3});
  const Written good = Store({1, 2, 3});
  bad_.insert(bad.handle);
  Abort(bad);
  Abort(good);
  sim_.RunFor(absl::Minutes(4));
  EXPECT_TRUE(Holders(good.handle).empty());
  EXPECT_LE(failures_, 3 * 10u);
  EXPECT_THAT(Stuck(), ::testing::HasSubstr("deletion on name-2 keeps failing for 1 chunk"));
  bad_.clear();
  sim_.RunFor(absl::Seconds(70));
  EXPECT_TRUE(Holders(bad.handle).empty());
  EXPECT_EQ(Stuck(), "");
}

TEST_F(FailingChunksTest, RebalancingGetsPastTheChunksThatItChoosesFirst) {
  settings_.set_rebalance_auto(1);
  Start(4);
  MakeSmall();
  server(4).capacity_bytes = 10'000;
  for (int i = 0; i < 12; ++i) bad_.insert(Store({1, 2, 3}).handle);
  for (int i = 0; i < 48; ++i) Store({1, 2, 3});
  sim_.RunFor(absl::Minutes(6));
  EXPECT_GT(failures_, 0u);
  EXPECT_GT(status(4).utilization_pct(), 25);
}

TEST_F(FailingChunksTest, MovesToAHungServerDoNotHideThoseToAnother) {
  settings_.set_rebalance_server_mbps(0);
  Start(5);
  MakeSmall();
  for (auto& disk : servers_) disk->capacity_bytes = 1'500'000;
  for (int i = 0; i < 1000; ++i) Store({1, 2, 3});
  server(4).obeys = false;
  sim_.RunFor(absl::Seconds(20));
  leader().rebalance.Start();
  sim_.RunFor(absl::Seconds(40));
  EXPECT_GT(leader().report.Rebalance(0).moves_done(), 400u);
}

}  // namespace
}  // namespace ballast::master
