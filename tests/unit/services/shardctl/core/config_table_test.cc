// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/core/config_table.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/rng.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/services/shardctl/core/config_table_fixture.h"

namespace ballast::shardctl {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

TEST_F(ConfigTableTest, TheFirstJoinGivesTheGroupEveryShard) {
  EXPECT_EQ(machine_.current_version(), ConfigVersion(0));
  EXPECT_EQ(machine_.FindConfig(ConfigVersion(0)), nullptr);
  ASSERT_THAT(Do(Join(3)), IsOk());
  ASSERT_EQ(machine_.current_version(), ConfigVersion(1));
  const ShardConfig* config = machine_.FindConfig(ConfigVersion(1));
  ASSERT_NE(config, nullptr);
  EXPECT_EQ(config->owners, std::vector<GroupId>(16, GroupId(3)));
  EXPECT_EQ(machine_.FindConfig(ConfigVersion(2)), nullptr);
}

TEST_F(ConfigTableTest, ARepeatedJoinSucceedsWithoutANewConfiguration) {
  v1::JoinRequest request = Join(1);
  request.set_expected_version(0);
  ASSERT_THAT(Do(request), IsOk());
  EXPECT_THAT(Do(request), IsOk()) << "a retry expects what was current before its first try";
  EXPECT_EQ(machine_.current_version(), ConfigVersion(1));
}

TEST_F(ConfigTableTest, NewAddressesOfAMemberMakeAConfigurationWithTheSameOwners) {
  ASSERT_THAT(Do(Join(1)), IsOk());
  ASSERT_THAT(Do(Join(1, "10.0.0.1:7500")), IsOk());
  ASSERT_EQ(machine_.current_version(), ConfigVersion(2));
  const ShardConfig& first = *machine_.FindConfig(ConfigVersion(1));
  const ShardConfig& second = *machine_.FindConfig(ConfigVersion(2));
  EXPECT_EQ(first.owners, second.owners);
  EXPECT_EQ(first.groups[0].masters[0].address, "127.0.0.1:7500");
  EXPECT_EQ(second.groups[0].masters[0].address, "10.0.0.1:7500");
}

TEST_F(ConfigTableTest, TheOrderInWhichMastersAreNamedIsNoChange) {
  v1::JoinRequest request = Join(1);
  for (uint32_t node : {2, 3}) {
    v1::MasterAddress* master = request.mutable_group()->add_masters();
    master->set_node_id(node);
    master->set_address(absl::StrFormat("127.0.0.1:750%d", node));
  }
  ASSERT_THAT(Do(request), IsOk());
  request.mutable_group()->mutable_masters()->SwapElements(0, 2);
  ASSERT_THAT(Do(request), IsOk());
  EXPECT_EQ(machine_.current_version(), ConfigVersion(1));
}

TEST_F(ConfigTableTest, ExpectedVersionMustHold) {
  v1::JoinRequest request = Join(1);
  request.set_expected_version(1);
  EXPECT_THAT(Do(request), HasReason(v1::REASON_VERSION_MISMATCH));
  EXPECT_EQ(machine_.current_version(), ConfigVersion(0));
  request.set_expected_version(0);
  ASSERT_THAT(Do(request), IsOk());
  request = Join(1, "10.0.0.1:7500");
  request.set_expected_version(0);
  EXPECT_THAT(Do(request), HasReason(v1::REASON_VERSION_MISMATCH));
}

TEST_F(ConfigTableTest, MoveToTheOwnerChangesNothing) {
  v1::MoveRequest move;
  move.set_group_id(1);
  EXPECT_THAT(Do(move), HasReason(v1::REASON_UNKNOWN_GROUP));
  ASSERT_THAT(Do(Join(1)), IsOk());
  EXPECT_THAT(Do(move), IsOk());
  EXPECT_EQ(machine_.current_version(), ConfigVersion(1));
  move.set_shard(16);
  EXPECT_THAT(Do(move), StatusIs(absl::StatusCode::kInvalidArgument));
}

TEST_F(ConfigTableTest, MalformedGroupsAreRefusedBeforeTheLog) {
  EXPECT_THAT(Do(v1::JoinRequest()), StatusIs(absl::StatusCode::kInvalidArgument));
  EXPECT_THAT(Do(Join(0)), StatusIs(absl::StatusCode::kInvalidArgument));
  EXPECT_THAT(Do(Join(1, "nonsense")), StatusIs(absl::StatusCode::kInvalidArgument));
  EXPECT_EQ(index_, 0u);
}

TEST_F(ConfigTableTest, AMalformedCommandInTheLogIsAResultAndChangesNothing) {
  log::Command command;
  command.mutable_join()->mutable_group()->set_group_id(1);  // no masters
  EXPECT_THAT(Apply(command), StatusIs(absl::StatusCode::kInvalidArgument));
  EXPECT_EQ(machine_.current_version(), ConfigVersion(0));
}

// --- shards that move ----------------------------------------------------------------------------

TEST_F(ConfigTableTest, AFurtherGroupGetsItsPartAndTheShardsAreOnTheirWay) {
  ASSERT_THAT(Do(Join(1)), IsOk());
  EXPECT_THAT(migrations(), IsEmpty()) << "nobody had the shards before";
  ASSERT_THAT(Do(Join(2)), IsOk());
  EXPECT_EQ(machine_.current_version(), ConfigVersion(2));
  EXPECT_EQ(ShardsOf(1), 8);
  EXPECT_EQ(ShardsOf(2), 8);
  ASSERT_EQ(migrations().size(), 8u);
  for (const auto& [shard, migration] : migrations()) {
    EXPECT_EQ(current().owners[shard.value()], GroupId(2));
    EXPECT_EQ(migration.shard(), shard.value());
    EXPECT_EQ(migration.config_version(), 2u);
    EXPECT_EQ(migration.from_group(), 1u);
    EXPECT_EQ(migration.to_group(), 2u);
  }
}

TEST_F(ConfigTableTest, AShardOnItsWayIsNotMovedAgainUntilItHasArrived) {
  JoinAll(2);
  const uint32_t shard = current().owners[0] == GroupId(1) ? 0 : 1;
  const uint32_t from = current().owners[shard].value();
  const uint32_t to = 3 - from;
  ASSERT_THAT(Do(Move(shard, to)), IsOk());
  const uint64_t version = machine_.current_version().value();
  const absl::Status refused = Do(Move(shard, from));
  EXPECT_THAT(refused, HasReason(v1::REASON_SHARDS_MOVING));
  EXPECT_THAT(refused, StatusIs(absl::StatusCode::kUnavailable));
  EXPECT_EQ(DetailOf(refused)->retry_after_ms(), 500u);
  EXPECT_THAT(Do(Leave(to)), HasReason(v1::REASON_SHARDS_MOVING));
  EXPECT_THAT(Do(Move(shard, to)), IsOk()) << "said again";
  EXPECT_THAT(Do(Move((shard + 1) % 16, current().owners[(shard + 1) % 16].value())), IsOk());
  EXPECT_EQ(machine_.current_version().value(), version);
  ASSERT_THAT(Do(Arrived(to)), IsOk());
  EXPECT_THAT(Do(Move(shard, from)), IsOk());
}

TEST_F(ConfigTableTest, OnlyTheReceiverOfThisVeryMoveEndsIt) {
  JoinAll(2);
  const uint32_t shard = 5;
  const uint32_t from = current().owners[shard].value();
  const uint32_t to = 3 - from;
  ASSERT_THAT(Do(Move(shard, to)), IsOk());
  const v1::FinishMigrationsRequest first = Arrived(to);
  v1::FinishMigrationsRequest foreign = first;
  foreign.set_group_id(from);
  ASSERT_THAT(Do(foreign), IsOk());
  foreign = first;
  foreign.mutable_finished(0)->set_config_version(machine_.current_version().value() - 1);
  ASSERT_THAT(Do(foreign), IsOk());
  foreign = first;
  foreign.mutable_finished(0)->set_shard(4'000'000'000);
  ASSERT_THAT(Do(foreign), IsOk());
  EXPECT_EQ(migrations().size(), 1u);

  ASSERT_THAT(Do(first), IsOk());
  ASSERT_THAT(Do(first), IsOk()) << "said again";
  EXPECT_THAT(migrations(), IsEmpty());
  ASSERT_THAT(Do(Move(shard, from)), IsOk());
  ASSERT_THAT(Do(Arrived(from)), IsOk());
  ASSERT_THAT(Do(Move(shard, to)), IsOk());
  ASSERT_THAT(Do(first), IsOk()) << "of the time before";
  EXPECT_EQ(migrations().size(), 1u);
}

TEST_F(ConfigTableTest, AReportOfTooManyShardsIsRefusedBeforeTheLog) {
  v1::FinishMigrationsRequest request;
  for (uint32_t i = 0; i <= kShardsMax; ++i) {
    request.add_finished();
  }
  EXPECT_THAT(Do(request), HasReason(v1::REASON_INVALID_ARGUMENT));
  EXPECT_EQ(index_, 0u);
}

// --- moves that are cancelled --------------------------------------------------------------------

TEST_F(ConfigTableTest, ACancelledMoveGivesTheShardBackAndIsOnItsWayUntilItsOwnerHasIt) {
  JoinAll(2);
  const uint32_t from = current().owners[3].value();
  EXPECT_THAT(Do(Cancel(3)), HasReason(v1::REASON_SHARD_ARRIVED));
  ASSERT_THAT(Do(Move(3, 3 - from)), IsOk());
  const v1::FinishMigrationsRequest late = Arrived(3 - from);
  v1::CancelMoveRequest cancel = Cancel(3);
  cancel.set_expected_version(machine_.current_version().value() - 1);
  EXPECT_THAT(Do(cancel), HasReason(v1::REASON_VERSION_MISMATCH));
  cancel.set_expected_version(machine_.current_version().value());
  ASSERT_THAT(Do(cancel), IsOk());
  const uint64_t cancelled = machine_.current_version().value();
  EXPECT_EQ(current().owners[3], GroupId(from));
  EXPECT_THAT(current().cancelled, ElementsAre(ShardId(3)));
  ASSERT_THAT(Do(late), IsOk()) << "of the move that is over";
  EXPECT_EQ(migrations().size(), 1u);
  EXPECT_THAT(Do(Move(3, 3 - from)), HasReason(v1::REASON_SHARDS_MOVING));
  ASSERT_THAT(Do(cancel), IsOk()) << "said again";
  ASSERT_THAT(Do(Arrived(from)), IsOk());
  ASSERT_THAT(Do(cancel), IsOk()) << "said again, late";
  EXPECT_EQ(machine_.current_version().value(), cancelled);

  ASSERT_THAT(Do(Move(3, 3 - from)), IsOk());
  EXPECT_THAT(current().cancelled, IsEmpty());
  ASSERT_THAT(Do(Arrived(3 - from)), IsOk());
  EXPECT_THAT(Do(Cancel(3)), HasReason(v1::REASON_SHARD_ARRIVED)) << "too late";
  EXPECT_THAT(Do(Cancel(16)), HasReason(v1::REASON_INVALID_ARGUMENT));
}

TEST_F(ConfigTableTest, AGroupThatWasLeavingStaysWhenAShardComesBackToIt) {
  JoinAll(2);
  ASSERT_THAT(Do(Leave(2)), IsOk());
  const uint32_t shard = migrations().begin()->first.value();
  ASSERT_THAT(Do(Cancel(shard)), IsOk());
  EXPECT_THAT(Leaving(), IsEmpty());
  FinishAll();
  EXPECT_THAT(Groups(), ElementsAre(1, 2));
  EXPECT_EQ(ShardsOf(2), 1);
}

// A group that joined and died at once: everything that was on its way to it comes back, and it can go.
TEST_F(ConfigTableTest, AGroupFromWhichEverythingWasCancelledCanLeaveAlthoughItNeverAnswered) {
  JoinAll(1);
  ASSERT_THAT(Do(Join(2)), IsOk());
  EXPECT_THAT(Do(Leave(2)), HasReason(v1::REASON_SHARDS_MOVING));
  for (uint32_t shard = 0; shard < 16; ++shard) {
    if (current().owners[shard] == GroupId(2)) {
      ASSERT_THAT(Do(Cancel(shard)), IsOk());
    }
  }
  ASSERT_THAT(Do(Arrived(1)), IsOk());
  ASSERT_THAT(Do(Leave(2)), IsOk());
  EXPECT_THAT(Groups(), ElementsAre(1));
}

// --- weights -------------------------------------------------------------------------------------

TEST_F(ConfigTableTest, SharesAreInProportionToWeights) {
  JoinAll(2);
  ASSERT_THAT(Do(Weight(2, 3)), IsOk());
  EXPECT_EQ(ShardsOf(1), 4);
  EXPECT_EQ(ShardsOf(2), 12);
  EXPECT_EQ(migrations().size(), 4u);
  const uint64_t version = machine_.current_version().value();
  ASSERT_THAT(Do(Weight(2, 3)), IsOk()) << "said again";
  ASSERT_THAT(Do(Join(2)), IsOk()) << "a join without a weight leaves it as it is";
  EXPECT_EQ(machine_.current_version().value(), version);
  EXPECT_THAT(Do(Weight(2, 1)), HasReason(v1::REASON_SHARDS_MOVING));
  FinishAll();
  v1::JoinRequest join = Join(3);
  join.mutable_group()->set_weight(4);
  ASSERT_THAT(Do(join), IsOk());
  EXPECT_EQ(ShardsOf(3), 8);
  FinishAll();
  ASSERT_THAT(Do(Leave(3)), IsOk());
  EXPECT_EQ(ShardsOf(2), 12);
}

TEST_F(ConfigTableTest, WeightsHaveTheirLimitsAndExpectAsOthersDo) {
  EXPECT_THAT(Do(Weight(1, 1)), HasReason(v1::REASON_UNKNOWN_GROUP));
  JoinAll(2);
  EXPECT_THAT(Do(Weight(1, 0)), HasReason(v1::REASON_INVALID_ARGUMENT));
  EXPECT_THAT(Do(Weight(1, kGroupWeightMax + 1)), HasReason(v1::REASON_INVALID_ARGUMENT));
  v1::SetGroupWeightRequest weight = Weight(1, 2);
  weight.set_expected_version(1);
  EXPECT_THAT(Do(weight), HasReason(v1::REASON_VERSION_MISMATCH));
  ASSERT_THAT(Do(Leave(2)), IsOk());
  EXPECT_THAT(Do(Weight(2, 2)), HasReason(v1::REASON_UNKNOWN_GROUP));
}

TEST_F(ConfigTableTest, AnImageWithoutWeightsIsOneOfEqualGroups) {
  JoinAll(3);
  log::Image image;
  ASSERT_TRUE(image.ParseFromString(Image()));
  for (log::Configuration& configuration : *image.mutable_configurations()) {
    for (log::Group& group : *configuration.mutable_groups()) {
      EXPECT_EQ(group.weight(), 1u);
      group.clear_weight();
    }
  }
  const std::string now = Image();
  ASSERT_THAT(machine_.RestoreImage("controller", image.SerializeAsString()), IsOk());
  EXPECT_EQ(Image(), now);
}

// --- groups that leave ---------------------------------------------------------------------------

TEST_F(ConfigTableTest, AGroupThatLeavesStaysWithoutShardsUntilNothingComesFromIt) {
  JoinAll(3);
  ASSERT_THAT(Do(Leave(2)), IsOk());
  const uint64_t left = machine_.current_version().value();
  EXPECT_EQ(ShardsOf(1), 8);
  EXPECT_EQ(ShardsOf(2), 0);
  EXPECT_EQ(ShardsOf(3), 8);
  EXPECT_THAT(Groups(), ElementsAre(1, 2, 3));
  EXPECT_THAT(Leaving(), ElementsAre(2));
  ASSERT_THAT(Do(Leave(2)), IsOk()) << "said again";
  ASSERT_THAT(Do(Arrived(1)), IsOk());
  EXPECT_EQ(machine_.current_version().value(), left);
  const std::vector<GroupId> owners = current().owners;

  ASSERT_THAT(Do(Arrived(3)), IsOk());
  EXPECT_EQ(machine_.current_version().value(), left + 1);
  EXPECT_EQ(last_.config_version(), left + 1) << "the same command";
  EXPECT_THAT(Groups(), ElementsAre(1, 3));
  EXPECT_THAT(Leaving(), IsEmpty());
  EXPECT_EQ(current().owners, owners);
  EXPECT_THAT(Do(Leave(2)), HasReason(v1::REASON_UNKNOWN_GROUP));
}

TEST_F(ConfigTableTest, AGroupWithoutShardsLeavesAtOnce) {
  JoinAll(17);
  uint32_t spare = 0;
  for (const uint32_t group : Groups()) {
    EXPECT_LE(ShardsOf(group), 1);
    spare = ShardsOf(group) == 0 ? group : spare;
  }
  ASSERT_NE(spare, 0u) << "17 groups, 16 shards";
  const std::vector<GroupId> owners = current().owners;
  ASSERT_THAT(Do(Leave(spare)), IsOk());
  EXPECT_EQ(current().owners, owners);
  EXPECT_EQ(Groups().size(), 16u);
  EXPECT_THAT(Leaving(), IsEmpty());
}

TEST_F(ConfigTableTest, AMemberWhoseShardsWereAllMovedAwayStaysAMember) {
  JoinAll(2);
  for (uint32_t shard = 0; shard < 16; ++shard) {
    ASSERT_THAT(Do(Move(shard, 1)), IsOk());
  }
  FinishAll();
  EXPECT_THAT(Groups(), ElementsAre(1, 2));
}

TEST_F(ConfigTableTest, TheLastGroupCannotLeave) {
  EXPECT_THAT(Do(Leave(1)), HasReason(v1::REASON_UNKNOWN_GROUP));
  JoinAll(2);
  ASSERT_THAT(Do(Leave(2)), IsOk());
  EXPECT_THAT(Do(Leave(1)), HasReason(v1::REASON_LAST_GROUP)) << "the other one is leaving";
  FinishAll();
  EXPECT_THAT(Do(Leave(1)), HasReason(v1::REASON_LAST_GROUP));
  v1::LeaveRequest late = Leave(1);
  late.set_expected_version(1);
  EXPECT_THAT(Do(late), HasReason(v1::REASON_VERSION_MISMATCH));
}

TEST_F(ConfigTableTest, NothingGoesToAGroupThatLeaves) {
  JoinAll(3);
  ASSERT_THAT(Do(Leave(3)), IsOk());
  EXPECT_THAT(Do(Move(0, 3)), HasReason(v1::REASON_UNKNOWN_GROUP));
}

TEST_F(ConfigTableTest, AGroupThatIsLeavingJoinsAgainWhenItsShardsHaveArrived) {
  JoinAll(2);
  ASSERT_THAT(Do(Leave(2)), IsOk());
  EXPECT_THAT(Do(Join(2)), HasReason(v1::REASON_SHARDS_MOVING));
  EXPECT_THAT(Leaving(), ElementsAre(2));
  ASSERT_THAT(Do(Arrived(1)), IsOk());
  EXPECT_THAT(Groups(), ElementsAre(1));
  ASSERT_THAT(Do(Join(2)), IsOk());
  EXPECT_EQ(ShardsOf(2), 8);
}

TEST_F(ConfigTableTest, AGroupThatIsLeavingJoinsAgainAtOnceIfNoShardIsInTheWay) {
  JoinAll(2);
  for (uint32_t shard = 0; shard < 16; ++shard) {
    ASSERT_THAT(Do(Move(shard, 1)), IsOk());
  }
  FinishAll();
  const std::string start = Image();
  int joined = 0;
  for (uint32_t shard = 0; shard < 16; ++shard) {
    ASSERT_THAT(machine_.RestoreImage("controller", start), IsOk());
    ASSERT_THAT(Do(Move(shard, 2)), IsOk());
    FinishAll();
    ASSERT_THAT(Do(Leave(2)), IsOk());
    const absl::Status status = Do(Join(2));
    if (!status.ok()) {
      EXPECT_THAT(status, HasReason(v1::REASON_SHARDS_MOVING));
      continue;
    }
    ++joined;
    EXPECT_THAT(Leaving(), IsEmpty());
    EXPECT_EQ(ShardsOf(2), 8);
    EXPECT_EQ(migrations().size(), 9u) << "the one that it gave away goes on";
    FinishAll();
    EXPECT_THAT(Groups(), ElementsAre(1, 2));
  }
  EXPECT_EQ(joined, 8) << "the planner gives away 8 shards, and one of the others was on its way";
}

TEST_F(ConfigTableTest, ALeavingGroupsNewAddressesAreTakenSoThatItsShardsCanBeFetched) {
  JoinAll(2);
  ASSERT_THAT(Do(Leave(2)), IsOk());
  const uint64_t version = machine_.current_version().value();
  for (int time = 0; time < 2; ++time) {
    EXPECT_THAT(Do(Join(2, "10.0.0.2:7500")), HasReason(v1::REASON_SHARDS_MOVING));
    EXPECT_EQ(machine_.current_version().value(), version + 1);
    EXPECT_EQ(current().FindGroup(GroupId(2))->masters[0].address, "10.0.0.2:7500");
    EXPECT_THAT(Leaving(), ElementsAre(2));
  }
}

TEST_F(ConfigTableTest, ANewAddressIsTakenAlsoWhereItsOtherWeightIsRefused) {
  JoinAll(2);
  ASSERT_THAT(Do(Weight(2, 3)), IsOk());
  v1::JoinRequest join = Join(2, "10.0.0.2:7500");
  join.mutable_group()->set_weight(1);
  EXPECT_THAT(Do(join), HasReason(v1::REASON_SHARDS_MOVING));
  EXPECT_EQ(current().FindGroup(GroupId(2))->masters[0].address, "10.0.0.2:7500");
  EXPECT_EQ(current().FindGroup(GroupId(2))->weight, 3u);
}

TEST_F(ConfigTableTest, ThereIsALimitOnGroups) {
  ConfigTable table(1);
  log::Command::Join join;
  *join.mutable_group() = CommandOf(Join(1))->join().group();
  for (uint32_t group = 1; group <= ConfigTable::kGroupsMax; ++group) {
    join.mutable_group()->set_group_id(group);
    ASSERT_THAT(table.Apply(join), IsOk());
  }
  join.mutable_group()->set_group_id(ConfigTable::kGroupsMax + 1);
  EXPECT_THAT(table.Apply(join), HasReason(v1::REASON_INVALID_ARGUMENT));
}

// --- images --------------------------------------------------------------------------------------

TEST_F(ConfigTableTest, AnImageWithoutMigrationsIsThatOfAClusterWhoseShardsNeverMoved) {
  ASSERT_THAT(Do(Join(1)), IsOk());
  log::Image image;
  ASSERT_TRUE(image.ParseFromString(Image()));
  EXPECT_EQ(image.migrations_size() + image.leaving_groups_size(), 0);
}

TEST_F(ConfigTableTest, DamagedMigrationsAreRefused) {
  JoinAll(3);
  ASSERT_THAT(Do(Leave(3)), IsOk());
  const std::string good = Image();
  const auto refuses = [&](const std::function<void(log::Image&)>& damage) {
    log::Image image;
    ASSERT_TRUE(image.ParseFromString(good));
    damage(image);
    EXPECT_THAT(machine_.RestoreImage("controller", image.SerializeAsString()),
                StatusIs(absl::StatusCode::kDataLoss));
    EXPECT_EQ(Image(), good);
  };
  refuses([](log::Image& i) { i.mutable_migrations(0)->set_shard(16); });
  refuses([](log::Image& i) { i.mutable_migrations(0)->set_shard(i.migrations(1).shard()); });
  refuses([](log::Image& i) { i.mutable_migrations(0)->set_config_version(0); });
  refuses([](log::Image& i) { i.mutable_migrations(0)->set_config_version(1); });
  refuses([](log::Image& i) { i.mutable_migrations(0)->set_config_version(99); });
  refuses([](log::Image& i) { i.mutable_migrations(0)->set_from_group(1); });
  refuses([](log::Image& i) { i.mutable_migrations(0)->set_to_group(3); });
  refuses([](log::Image& i) { i.clear_migrations(); });
  refuses([](log::Image& i) { i.set_leaving_groups(0, 1); });
  refuses([](log::Image& i) { i.set_leaving_groups(0, 9); });
  refuses([](log::Image& i) { i.add_leaving_groups(3); });
}

}  // namespace
}  // namespace ballast::shardctl
