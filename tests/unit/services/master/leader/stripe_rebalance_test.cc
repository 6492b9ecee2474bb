// SPDX-License-Identifier: Apache-2.0
// Rebalancing of fragments onto new disks.
#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "tests/unit/services/master/leader/stripe_world.h"

namespace ballast::master {
namespace {

class StripeRebalanceTest : public StripeWorld {
 protected:
  StripeRebalanceTest() : StripeWorld(RepairLimits()) {}

  // Twenty stripes fill half of six disks in six zones. The disks from 7 on are empty.
  void StartWithNewDisks(uint32_t count) {
    StartServers(6 + count);
    MakeSmall();
    for (auto& disk : servers_) disk->capacity_bytes = 40 * KiB(260);
    for (int i = 0; i < 20; ++i) stripes_.push_back(StoreStripe());
    for (auto& disk : servers_) disk->Beat(kShards);
    ASSERT_TRUE(sim_.RunUntilTrue([&] { return leader().repair.WhyNotRebalance().empty(); },
                                  absl::Minutes(1)));
    Eager();
  }
  int FragmentsOnNewDisks(uint64_t first) {
    int count = 0;
    for (uint32_t disk = 7; disk <= servers_.size(); ++disk) {
      for (uint64_t i = 0; i < 6; ++i) count += server(disk).Holds(TestMachine::Handle(first + i));
    }
    return count;
  }
  int AllOnNewDisks() {
    int count = 0;
    for (const uint64_t first : stripes_) count += FragmentsOnNewDisks(first);
    return count;
  }
  // Returns the most fragments that one stripe had on the new disks meanwhile.
  int RunUntilBalanced() {
    int most = 0;
    uint64_t moves = 0;
    for (int i = 0; i < 30000; ++i) {
      sim_.RunFor(absl::Milliseconds(20));
      const v1::RebalanceState state = leader().report.Rebalance(0);
      if (state.phase() == v1::RebalanceState::PHASE_IDLE) return most;
      if (std::exchange(moves, state.moves_done()) == state.moves_done()) continue;
      for (const uint64_t first : stripes_) most = std::max(most, FragmentsOnNewDisks(first));
    }
    ADD_FAILURE() << "rebalancing does not end";
    return most;
  }

  std::vector<uint64_t> stripes_;  // the sequences of their first fragments
};

TEST_F(StripeRebalanceTest, ANewDiskGetsItsShareWithoutAFailedMove) {
  StartWithNewDisks(1);
  leader().rebalance.Start();
  EXPECT_EQ(RunUntilBalanced(), 1);
  EXPECT_GE(AllOnNewDisks(), 15) << "the average is 17";
  EXPECT_EQ(leader().report.Rebalance(0).moves_failed(), 0u);
}

TEST_F(StripeRebalanceTest, SeveralNewDisksGetSeveralFragmentsOfAStripe) {
  StartWithNewDisks(6);
  leader().rebalance.Start();
  RunUntilBalanced();
  EXPECT_GE(AllOnNewDisks(), 6 * 7) << "the average is 10";
}

TEST_F(StripeRebalanceTest, ANewZoneOfSeveralDisksNeverHoldsTwoFragmentsOfAStripe) {
  zones_ = {{7, "new"}, {8, "new"}, {9, "new"}};
  StartWithNewDisks(3);
  leader().rebalance.Start();
  EXPECT_EQ(RunUntilBalanced(), 1);
  EXPECT_EQ(AllOnNewDisks(), 20);
}

TEST_F(StripeRebalanceTest, ARequestedMoveIntoTheZoneOfAnotherFragmentIsRefused) {
  zones_ = {{7, "zone2"}};
  StartWithNewDisks(1);
  const auto move_to_new_disk = [&](uint32_t index) {
    std::optional<absl::Status> status;
    leader().copies.Move(TestMachine::Handle(stripes_[index] + index), server(index + 1).id(),
                         server(7).id(),
                         [&](absl::StatusOr<CopyOutcome> outcome) { status = outcome->status; });
    sim_.RunUntilTrue([&] { return status.has_value(); }, absl::Minutes(1));
    return status.value();
  };
  EXPECT_EQ(ReasonOf(move_to_new_disk(0)), v1::REASON_UNSAFE_CHANGE);
  EXPECT_EQ(move_to_new_disk(1), absl::OkStatus()) << "within the source's zone";
}

TEST_F(StripeRebalanceTest, AMoveIsJudgedAfterASiblingsCopyHasEnded) {
  zones_ = {{7, "new"}, {8, "new"}, {9, "new"}};
  StartWithNewDisks(3);
  server(9).obeys = false;
  ASSERT_OK(leader().copies.OfferNow({TestMachine::Handle(stripes_[0] + 5), ServerIndex(9),
                                      ServerIndex(6), CopyPurpose::kRequested},
                                     [](const absl::StatusOr<CopyOutcome>&) {}));
  leader().rebalance.Start();
  sim_.RunFor(absl::Seconds(1));
  server(9).obeys = true;
  server(9).Disconnect();
  Return(9);  // what is under way is ordered again
  EXPECT_EQ(RunUntilBalanced(), 1);
  EXPECT_TRUE(server(9).Holds(TestMachine::Handle(stripes_[0] + 5)));
}

}  // namespace
}  // namespace ballast::master
