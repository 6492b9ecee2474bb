// SPDX-License-Identifier: Apache-2.0
#include "gateway/embedded/config_history.h"

#include <vector>

#include "absl/strings/str_cat.h"
#include "common/types/error.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"

namespace ballast::gateway {
namespace {

using ::ballast::testing::HasReason;
using ::ballast::testing::IsOkAndHolds;
using ::ballast::testing::StatusIs;
using ::testing::ElementsAre;

constexpr GroupId kClient(0);
constexpr GroupId kFirst(1);
constexpr GroupId kSecond(2);
constexpr GroupId kThird(3);

class ShardOwnersTest : public ::testing::Test {
 protected:
  ShardOwnersTest() {
    for (const char* node : {"n1", "n2", "n3"}) {
      EXPECT_OK(owners_.Enter(node));
    }
  }
  absl::StatusOr<ConfigVersion> Set(GroupId group, const std::vector<uint32_t>& shards,
                                    int port = 1) {
    v1::SetGroupShardsRequest request;
    request.mutable_group()->set_group_id(group.value());
    v1::MasterAddress& master = *request.mutable_group()->add_masters();
    master.set_node_id(1);
    master.set_address(absl::StrCat("h:", port));
    request.mutable_shards()->Add(shards.begin(), shards.end());
    return owners_.Set(request);
  }
  void Finish(uint32_t shard, GroupId group, uint64_t version) {
    v1::FinishMigrationsRequest request;
    request.set_group_id(group.value());
    request.add_finished()->set_shard(shard);
    request.mutable_finished(0)->set_config_version(version);
    owners_.Finish(request);
  }
  std::vector<uint32_t> At(uint64_t version, GroupId asker) const {
    const v1::Configuration configuration = owners_.At(ConfigVersion(version), asker);
    EXPECT_EQ(configuration.version(), version);
    return {configuration.shard_owner().begin(), configuration.shard_owner().end()};
  }

  ShardOwners owners_{3};
};

TEST_F(ShardOwnersTest, ANodeHasOneNumber) {
  EXPECT_THAT(owners_.Enter("n2"), IsOkAndHolds(kSecond));
  EXPECT_THAT(owners_.Enter("n4"), IsOkAndHolds(GroupId(4)));
  EXPECT_THAT(owners_.Enter("n4"), IsOkAndHolds(GroupId(4)));
}

TEST_F(ShardOwnersTest, EveryChangeIsTheNextConfigurationAndARepetitionIsNone) {
  EXPECT_THAT(Set(kFirst, {0, 1}), IsOkAndHolds(ConfigVersion(1)));
  EXPECT_THAT(Set(kFirst, {0, 1}), IsOkAndHolds(ConfigVersion(1)));
  EXPECT_THAT(Set(kSecond, {2}), IsOkAndHolds(ConfigVersion(2)));
  EXPECT_THAT(At(2, kClient), ElementsAre(1, 1, 2));
  EXPECT_THAT(Set(kSecond, {2}, /*port=*/2), IsOkAndHolds(ConfigVersion(3)))
      << "others must learn where it is now";
  EXPECT_EQ(owners_.At(ConfigVersion(3), kFirst).groups(1).masters(0).address(), "h:2");
}

TEST_F(ShardOwnersTest, WhoeverKeepsAShardIsToldThatNobodyOwnsItAndOthersWhoHasIt) {
  ASSERT_OK(Set(kFirst, {0}));
  ASSERT_OK(Set(kFirst, {}));
  EXPECT_THAT(At(1, kFirst), ElementsAre(1, 0, 0));
  EXPECT_THAT(At(2, kFirst), ElementsAre(0, 0, 0));
  EXPECT_THAT(At(2, kClient), ElementsAre(0, 0, 0));
  EXPECT_THAT(At(2, kSecond), ElementsAre(1, 0, 0));
  EXPECT_THAT(Set(kFirst, {0}), IsOkAndHolds(ConfigVersion(3)));
  EXPECT_THAT(At(3, kFirst), ElementsAre(1, 0, 0));
  EXPECT_TRUE(owners_.Moving().empty()) << "it never left";
}

// Both groups see it go from one to the other in the same configuration, whenever they begin.
TEST_F(ShardOwnersTest, AKeptShardMovesToWhoeverGetsIt) {
  ASSERT_OK(Set(kFirst, {0}));
  ASSERT_OK(Set(kFirst, {}));
  ASSERT_THAT(Set(kSecond, {0}), IsOkAndHolds(ConfigVersion(3)));
  for (const auto& [asker, kept] : {std::pair(kFirst, 0u), std::pair(kSecond, 1u)}) {
    EXPECT_THAT(At(1, asker), ElementsAre(1, 0, 0));
    EXPECT_THAT(At(2, asker), ElementsAre(kept, 0, 0));
    EXPECT_THAT(At(3, asker), ElementsAre(2, 0, 0));
  }
  ASSERT_EQ(owners_.Moving().size(), 1u);
  EXPECT_EQ(owners_.Moving()[0].from_group(), 1u);
  EXPECT_EQ(owners_.Moving()[0].to_group(), 2u);
}

TEST_F(ShardOwnersTest, AShardThatIsOwnedMovesToWhoeverIsToldLast) {
  ASSERT_OK(Set(kFirst, {0, 1}));
  ASSERT_OK(Set(kSecond, {0}));
  EXPECT_THAT(At(1, kFirst), ElementsAre(1, 1, 0));
  EXPECT_THAT(At(2, kFirst), ElementsAre(2, 1, 0));
  EXPECT_THAT(Set(kFirst, {1}), IsOkAndHolds(ConfigVersion(2))) << "as it is already";
}

TEST_F(ShardOwnersTest, NothingMovesOnBeforeItHasArrived) {
  ASSERT_OK(Set(kFirst, {0}));
  ASSERT_OK(Set(kSecond, {0, 1}));
  EXPECT_THAT(Set(kThird, {0, 2}), HasReason(v1::REASON_SHARDS_MOVING));
  EXPECT_THAT(Set(kSecond, {1}), HasReason(v1::REASON_SHARDS_MOVING));
  EXPECT_THAT(At(2, kThird), ElementsAre(2, 2, 0)) << "nothing has changed";
  EXPECT_THAT(Set(kSecond, {0}), IsOkAndHolds(ConfigVersion(3))) << "what stays may be on its way";
  Finish(0, kSecond, 1);
  Finish(0, kThird, 2);
  EXPECT_THAT(Set(kThird, {0}), HasReason(v1::REASON_SHARDS_MOVING)) << "said of another move";
  Finish(0, kSecond, 2);
  EXPECT_THAT(Set(kThird, {0}), IsOkAndHolds(ConfigVersion(4)));
  EXPECT_THAT(At(3, kThird), ElementsAre(2, 2, 0));
}

TEST_F(ShardOwnersTest, WhatNobodyCanOwnIsTheCallersMistake) {
  const auto mistake = StatusIs(absl::StatusCode::kInvalidArgument);
  EXPECT_THAT(Set(kFirst, {3}), mistake);
  EXPECT_THAT(Set(GroupId(4), {0}), mistake);
  EXPECT_THAT(Set(kClient, {0}), mistake);
  EXPECT_EQ(owners_.version(), ConfigVersion(0));
}

}  // namespace
}  // namespace ballast::gateway
