// SPDX-License-Identifier: Apache-2.0
// A new leader waits after a fresh mass loss, but not for servers that were given up earlier.
#include <set>

#include "gmock/gmock.h"
#include "tests/unit/services/master/leader/healing_fixture.h"

namespace ballast::master {
namespace {

class LostServersTest : public HealingTest {
 protected:
  LostServersTest() {
    StartServers(8);
    Eager();
    sim_.RunFor(absl::Seconds(6));
  }

  void LoseThree(absl::Duration apart) {
    for (const uint32_t index : {1, 2, 3}) {
      Silence(index);
      sim_.RunFor(apart);
    }
    sim_.RunFor(absl::Seconds(20));
  }

  bool RepairWaits() { return leader().report.Repair().only_last_copies(); }

  void ChangeLeader() {
    LeadAnew();
    for (const uint32_t index : {4, 5, 6, 7, 8}) {
      server(index).Connect();
    }
    sim_.RunFor(absl::Seconds(30));
  }
};

TEST_F(LostServersTest, ServersThatDiedOneByOneDoNotDelayRepairUnderLaterLeaders) {
  const ChunkHandle handle = Store({4, 5, 6}).handle;
  LoseThree(absl::Minutes(2));
  ChangeLeader();
  EXPECT_FALSE(RepairWaits());
  ChangeLeader();
  Silence(4);
  sim_.RunFor(absl::Seconds(30));
  EXPECT_EQ(Readable(handle).size(), 3u);
}

TEST_F(LostServersTest, AMassLossIsWaitedForUntilOneLeaderHasWaitedItOut) {
  LoseThree(absl::ZeroDuration());
  sim_.RunFor(absl::Minutes(3));
  ChangeLeader();
  EXPECT_TRUE(RepairWaits());
  sim_.RunFor(absl::Minutes(10));
  ChangeLeader();
  EXPECT_FALSE(RepairWaits());
}

TEST_F(LostServersTest, ReplacedDisksAreNotWaitedFor) {
  LoseThree(absl::ZeroDuration());
  ASSERT_TRUE(RepairWaits());
  names_ = {{6, "name-1"}, {7, "name-2"}, {8, "name-3"}};
  SetRegistry();
  ChangeLeader();
  EXPECT_FALSE(RepairWaits());
}

TEST_F(LostServersTest, RepairAllOutlastsTheLeader) {
  LoseThree(absl::ZeroDuration());
  ASSERT_TRUE(RepairWaits());
  leader().repair.ReleaseBreaker();
  sim_.RunFor(absl::Seconds(1));
  ChangeLeader();
  EXPECT_FALSE(RepairWaits());
}

TEST_F(LostServersTest, ServersThatReturnedCountAgain) {
  LoseThree(absl::Minutes(2));
  for (const uint32_t index : {1, 2, 3}) {
    Return(index);
  }
  sim_.RunFor(absl::Seconds(6));
  LoseThree(absl::ZeroDuration());
  ChangeLeader();
  EXPECT_TRUE(RepairWaits());
}

TEST_F(LostServersTest, ASnapshotKeepsThemAndAReplayDoesNotUndoIt) {
  LoseThree(absl::Minutes(2));
  const MasterMachine& original = leader().machine();
  MasterMachine restored(original.group(), original.shard_count());
  ASSERT_TRUE(restored.RestoreImage("group", original.TakeImage("group")).ok());
  mlog::Entry earlier;
  earlier.add_commands()->mutable_set_lost_servers()->add_server_indexes(1);
  restored.Apply(RaftIndex(1), earlier.SerializeAsString());
  EXPECT_EQ(restored.lost_servers(), (std::set{ServerIndex(1), ServerIndex(2), ServerIndex(3)}));
  restored.Reset();
  EXPECT_THAT(restored.lost_servers(), ::testing::IsEmpty());
}

}  // namespace
}  // namespace ballast::master
