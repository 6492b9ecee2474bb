// SPDX-License-Identifier: Apache-2.0
// Machines as failure domains: stored chunks spread over them, and new ones are placed across them.
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_join.h"
#include "common/types/cluster/server_place.h"
#include "gmock/gmock.h"
#include "tests/unit/services/master/leader/healing_fixture.h"

namespace ballast::master {
namespace {

class MachinesTest : public HealingTest {
 protected:
  // One letter per server: its machine.
  void Start(const std::string& machines) {
    for (uint32_t i = 0; i < machines.size(); ++i) zones_[i + 1] = machines.substr(i, 1);
    StartServers(static_cast<uint32_t>(machines.size()));
    Eager();
  }
  void StoreMany(int count, const std::vector<uint32_t>& servers) {
    for (int i = 0; i < count; ++i) handles_.push_back(Store(servers).handle);
  }
  // The distinct layouts of the chunks, such as "aab".
  std::set<std::string> Layouts() {
    std::set<std::string> layouts;
    for (const ChunkHandle handle : handles_) {
      std::string layout;
      for (const uint32_t holder : Holders(handle)) layout += zones_[holder];
      layouts.insert(layout);
    }
    return layouts;
  }
  // The machines of a new chunk, or "wait".
  std::string Place(const std::vector<std::string>& failed = {}) {
    const auto placed = leader().PlaceChunks({1, 3, 2, 1000, failed, false, DraftId(1), failed});
    if (ReasonOf(placed.status()) == v1::REASON_NOT_READY) return "wait";
    std::set<std::string> machines;
    for (const auto& location : placed.value()[0]) machines.insert(zones_[location.server_index()]);
    return absl::StrJoin(machines, "");
  }

  std::vector<ChunkHandle> handles_;
};

using Set = std::set<std::string>;

TEST_F(MachinesTest, CopiesSpreadOverUnequalMachinesAndTheRebalancerLeavesThemThere) {
  settings_.set_rebalance_auto(1);
  Start("aaabbc");
  MakeSmall();
  StoreMany(70, {1, 2, 3});
  sim_.RunFor(absl::Minutes(10));
  EXPECT_EQ(Layouts(), Set{"abc"});
  const size_t copies = Replicates();
  sim_.RunFor(absl::Minutes(30));
  EXPECT_EQ(Replicates(), copies);
  EXPECT_EQ(Layouts(), Set{"abc"});
}

TEST_F(MachinesTest, AdditionalCopiesGoStraightToNewMachines) {
  Start("aaabc");
  StoreMany(200, {1});
  sim_.RunFor(absl::Minutes(2));
  EXPECT_EQ(Layouts(), Set{"abc"});
  EXPECT_EQ(Replicates(), 400u);
}

TEST_F(MachinesTest, ChunksWrittenWhileAMachineWasDownSpreadWhenItReturns) {
  Start("aabc");
  Silence(4);
  sim_.RunFor(absl::Minutes(1));
  StoreMany(20, {1, 2, 3});
  Return(4);
  sim_.RunFor(absl::Minutes(2));
  EXPECT_EQ(Layouts(), Set{"abc"});
}

TEST_F(MachinesTest, ADrainedDiskIsReplacedOnItsOwnMachine) {
  Start("aabbcc");
  StoreMany(100, {1, 3, 5});
  SetRegistry({{5, v1::SERVER_STATE_DRAINING}});
  sim_.RunFor(absl::Minutes(2));
  EXPECT_EQ(Layouts(), Set{"abc"});
  EXPECT_EQ(Replicates(), 100u);
}

TEST_F(MachinesTest, TheLossOfOneMachineWithManyDisksDoesNotPauseRepair) {
  Start("aaabbbcccddd");
  StoreMany(20, {1, 4, 7});
  for (const uint32_t index : {1, 2, 3}) Silence(index);
  sim_.RunFor(absl::Minutes(1));
  EXPECT_FALSE(leader().repair.breaker().open());
  EXPECT_EQ(Layouts(), Set{"abcd"});
  for (const uint32_t index : {4, 5, 6}) Silence(index);
  sim_.RunFor(absl::Seconds(30));
  EXPECT_FALSE(leader().repair.breaker().open());
}

TEST_F(MachinesTest, AWriterAvoidsASilentMachineAsAWholeAndAFailedDiskAlone) {
  Start("aabbcc");
  EXPECT_EQ(Place({server(5).id()}), "abc");
  EXPECT_EQ(Place({server(5).id(), MachineOfServer(server(5).id())}), "ab");
}

TEST_F(MachinesTest, AWriteWaitsBrieflyForASecondMachine) {
  Start("aaab");
  for (int outage = 0; outage < 2; ++outage) {
    Silence(4);
    EXPECT_EQ(Place(), "wait");
    EXPECT_EQ(Place({MachineOfServer(server(4).id())}), "a");
    sim_.RunFor(absl::Seconds(1));
    EXPECT_EQ(Place(), "a");
    Return(4);
    EXPECT_EQ(Place(), "ab");
  }
}

}  // namespace
}  // namespace ballast::master
