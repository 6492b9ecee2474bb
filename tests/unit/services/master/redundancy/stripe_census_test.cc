// SPDX-License-Identifier: Apache-2.0
// How many losses a stripe is said to survive.
#include "common/types/error.h"
#include "services/master/maintenance/balance/removal_check.h"
#include "services/master/maintenance/repair/copy_census.h"
#include "tests/unit/services/master/leader/stripe_world.h"

namespace ballast::master {
namespace {

using ::testing::ElementsAre;

// Seven servers in three zones, and an object of one 4+2 stripe. Fragment i is on server i + 1.
class StripeCensusTest : public StripeWorld {
 protected:
  StripeCensusTest() : StripeWorld(NoRepair()) {
    zones_ = {{1, "a"}, {2, "a"}, {3, "b"}, {4, "b"}, {5, "c"}, {6, "c"}, {7, "c"}};
    StartServers(7);
    StoreStripe();
    for (uint32_t i = 0; i < 6; ++i) Hold(i, i + 1);
  }

  void Hold(uint32_t index, uint32_t holder, bool corrupt = false) {
    const ChunkHandle handle = TestMachine::Handle(2 + index);
    const ChunkRecord record = *StoredChunk(machine_, handle);
    server(holder).Put(handle, {record.length_bytes(), record.crc32c().value, corrupt});
    server(holder).Beat(kShards);
    sim_.RunFor(absl::Milliseconds(10));
  }
  v1::CountCopiesResponse Census(std::set<ServerIndex> failed = {}) {
    CopyCensus census(failed);
    EXPECT_FALSE(census.Step(machine_, leader().fleet, 1000));
    CopyCensus summary(std::move(failed), /*summary=*/true);
    while (summary.Step(machine_, leader().fleet, 1)) {
    }
    EXPECT_EQ(summary.result().DebugString(), census.result().DebugString());
    return census.result();
  }
  int KeysLostWithout(uint32_t removed) {
    const Shard& shard = *machine_.FindShard(ShardId(0));
    const ShardReports reports{&leader().fleet.replicas.KnownServers(ShardId(0)), &shard.trims(),
                               &shard.chunks(), &leader().fleet.wrong_parity};
    RemovalCheck check({ServerIndex(removed)});
    const auto reports_of = [&](ShardId) { return &reports; };
    while (check.Step(machine_, leader().fleet.Servers(), reports_of, 10)) {
    }
    return check.result().keys_lost_size();
  }
};

TEST_F(StripeCensusTest, AStripeCountsAsTheReplicasThatSurviveAsMany) {
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(0, 0, 0, 1));
  EXPECT_EQ(Census().objects_below_wanted(), 0u);
  EXPECT_THAT(Census().objects_by_zones(), ElementsAre(0, 0, 1)) << "two fragments in each";
  EXPECT_THAT(Census().objects_by_devices(), ElementsAre(0, 1)) << "none reports its device";
  Hold(5, 6, /*corrupt=*/true);
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(0, 0, 1));
  EXPECT_EQ(Census().objects_below_wanted(), 1u);
  EXPECT_THAT(Census().objects_by_zones(), ElementsAre(0, 1));
  EXPECT_THAT(Census({ServerIndex(1)}).objects_by_copies(), ElementsAre(0, 1));
  EXPECT_THAT(Census({ServerIndex(1), ServerIndex(2)}).objects_by_copies(), ElementsAre(1));
}

TEST_F(StripeCensusTest, WrongParityIsNoRedundancy) {
  leader().scrub.OnDerived(TestMachine::Handle(1),
                           MakeError(v1::REASON_CHECKSUM_MISMATCH, "wrong"));
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(0, 1));
  EXPECT_EQ(Census().objects_below_wanted(), 1u);
  EXPECT_EQ(KeysLostWithout(1), 1);
  EXPECT_EQ(KeysLostWithout(6), 0);
  EXPECT_THAT(Census({ServerIndex(1)}).objects_by_copies(), ElementsAre(0, 1))
      << "one may be right";
  EXPECT_THAT(Census({ServerIndex(1), ServerIndex(2)}).objects_by_copies(), ElementsAre(1));
}

TEST_F(StripeCensusTest, ASecondReplicaOfAFragmentCountsOnlyInPlaceOfTheFirst) {
  Hold(0, 7);
  EXPECT_THAT(Census({ServerIndex(2)}).objects_by_copies(), ElementsAre(0, 0, 1));
  EXPECT_THAT(Census({ServerIndex(1)}).objects_by_copies(), ElementsAre(0, 0, 0, 1));
}

TEST_F(StripeCensusTest, TwoFragmentsOnOneServerAreLostTogether) {
  Hold(0, 2);
  EXPECT_THAT(Census({ServerIndex(1)}).objects_by_copies(), ElementsAre(0, 0, 1));
}

TEST_F(StripeCensusTest, RemovingAServerLosesTheObjectOnlyIfFewerThanKFragmentsRemain) {
  Hold(0, 1, /*corrupt=*/true);
  EXPECT_EQ(KeysLostWithout(6), 0);
  Hold(1, 2, /*corrupt=*/true);
  EXPECT_EQ(KeysLostWithout(6), 1);
  EXPECT_EQ(KeysLostWithout(1), 0);
  EXPECT_EQ(KeysLostWithout(7), 0);
}

TEST_F(StripeCensusTest, AStripeIsGivenUpWithAnyThreeOfItsServers) {
  for (uint32_t chosen = 1; chosen < 1u << 7; ++chosen) {
    std::set<ServerIndex> servers;
    for (uint32_t i = 0; i < 7; ++i) {
      if ((chosen >> i & 1) != 0) servers.emplace(i + 1);
    }
    RemovalCheck check(servers);
    const auto reports = [this](ShardId shard) { return leader().fleet.ReportsOf(shard); };
    while (check.Step(machine_, leader().fleet.Servers(), reports, 10)) {
    }
    EXPECT_EQ(check.result().objects_lost(), std::popcount(chosen & 0b111111) > 2 ? 1u : 0u)
        << chosen;
  }
}

}  // namespace
}  // namespace ballast::master
