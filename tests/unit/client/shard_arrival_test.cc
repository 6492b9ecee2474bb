// SPDX-License-Identifier: Apache-2.0

#include <string>
#include <vector>

#include "client/admin/maintenance_client.h"
#include "common/types/error.h"
#include "gmock/gmock.h"
#include "tests/unit/client/client_fixture.h"

namespace ballast::client {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

v1::MovingShard Moving(uint32_t shard, uint64_t version) {
  v1::MovingShard moving;
  moving.set_shard(shard);
  moving.set_config_version(version);
  moving.set_from_group(1);
  moving.set_to_group(2);
  return moving;
}

v1::MigrationInfo Told(uint32_t shard, v1::MigrationInfo::Phase phase, uint64_t bytes,
                       uint64_t since_ms) {
  v1::MigrationInfo told;
  told.set_shard(shard);
  told.set_config_version(2);
  told.set_from_group(1);
  told.set_to_group(2);
  told.set_phase(phase);
  told.set_bytes(bytes);
  told.set_since_ms(since_ms);
  return told;
}

v1::ListMigrationsResponse List(const std::vector<v1::MigrationInfo>& migrations) {
  v1::ListMigrationsResponse list;
  list.mutable_migrations()->Add(migrations.begin(), migrations.end());
  return list;
}

class ShardArrivalTest : public ClientTest {
 protected:
  ShardArrivalTest() { AddGroup(); }

  // Waits for shards of configuration 2. The controller answers with one of `answers` after the
  // other, and then that nothing is on its way.
  absl::StatusOr<v1::QueryResponse> Await(
      std::vector<absl::StatusOr<std::vector<v1::MovingShard>>> answers,
      absl::Duration timeout = absl::InfiniteDuration()) {
    ArrivalWait wait;
    wait.timeout = timeout;
    wait.concerns = [](const v1::MovingShard& shard) { return shard.config_version() == 2; };
    wait.on_progress = [this](const ArrivalProgress& progress) { progress_.push_back(progress); };
    wait.query = [this, answers]() -> absl::StatusOr<v1::QueryResponse> {
      v1::QueryResponse response;
      if (queries_ < answers.size()) {
        const auto& answer = answers[queries_++];
        RETURN_IF_ERROR(answer.status());
        response.mutable_moving()->Add(answer->begin(), answer->end());
      }
      response.mutable_configuration()->set_version(7);
      return response;
    };
    return AwaitArrival(metadata_, wait, &cancel_);
  }

  Cancellation cancel_;
  size_t queries_ = 0;
  std::vector<ArrivalProgress> progress_;
};

TEST_F(ShardArrivalTest, WaitsUntilNoneOfItsShardsIsOnItsWay) {
  master_.SetMigrations("n1:1", List({Told(8, v1::MigrationInfo::PHASE_COPYING, 10, 1),
                                      Told(12, v1::MigrationInfo::PHASE_COPYING, 10, 1)}));
  ASSERT_OK_AND_ASSIGN(const auto last, Await({{{Moving(8, 2), Moving(9, 2), Moving(12, 1)}},
                                               {{Moving(8, 2), Moving(12, 1)}},
                                               {{Moving(12, 1)}}}));
  EXPECT_EQ(last.configuration().version(), 7u);
  EXPECT_EQ(last.moving_size(), 1) << "somebody else's";
  ASSERT_EQ(progress_.size(), 2u);
  EXPECT_EQ(progress_[0].shards, 2u);
  EXPECT_EQ(progress_[0].arrived, 0u);
  EXPECT_EQ(progress_[1].shards, 2u);
  EXPECT_EQ(progress_[1].arrived, 1u);
  ASSERT_EQ(progress_[1].under_way.size(), 1u);
  EXPECT_EQ(progress_[1].under_way[0].shard(), 8u);
}

TEST_F(ShardArrivalTest, MastersThatCannotBeAskedDoNotEndTheWait) {
  for (const char* address : {"m1:1", "m2:1", "m3:1", "n1:1"}) {
    master_.SetMigrations(address, absl::UnavailableError("away"));
  }
  ASSERT_OK(Await({{{Moving(8, 2)}}}));
  EXPECT_THAT(progress_.at(0).under_way, IsEmpty());
}

TEST_F(ShardArrivalTest, AControllerThatFallsSilentIsWaitedFor) {
  ASSERT_OK(Await({{{Moving(8, 2)}}, absl::UnavailableError("away"), NotLeaderError("")}));
  EXPECT_EQ(queries_, 3u);
  queries_ = 0;
  EXPECT_THAT(Await({MakeError(v1::REASON_WRONG_CLUSTER, "another one")}),
              HasReason(v1::REASON_WRONG_CLUSTER));
}

TEST_F(ShardArrivalTest, TheWaitEndsInTimeAndWhenItIsNoLongerWanted) {
  const std::vector<absl::StatusOr<std::vector<v1::MovingShard>>> never(
      1000, std::vector<v1::MovingShard>{Moving(8, 2)});
  const absl::Status late = Await(never, absl::Seconds(10)).status();
  EXPECT_THAT(late, StatusIs(absl::StatusCode::kDeadlineExceeded));
  EXPECT_THAT(std::string(late.message()), HasSubstr("1 of 1 shards"));
  EXPECT_GE(pacer_.waited(), absl::Seconds(10));
  EXPECT_LT(pacer_.waited(), absl::Seconds(11));
  queries_ = 0;
  cancel_.Cancel();
  EXPECT_THAT(Await(never), StatusIs(absl::StatusCode::kCancelled));
}

TEST_F(ShardArrivalTest, AChangeIsRepeatedWhileItsShardsAreOnTheirWay) {
  int calls = 0;
  const auto change = [&]() -> absl::StatusOr<int> {
    return ++calls < 5 ? absl::StatusOr<int>(MakeError(v1::REASON_SHARDS_MOVING, "shard 8"))
                       : calls;
  };
  ASSERT_OK_AND_ASSIGN(const int tries, ChangeWhenPossible(environment_, {}, nullptr, change));
  EXPECT_EQ(tries, 5);
  calls = -1'000'000;
  EXPECT_THAT(ChangeWhenPossible(environment_, {.total = absl::Seconds(30)}, nullptr, change),
              HasReason(v1::REASON_SHARDS_MOVING));
}

TEST_F(ShardArrivalTest, OtherFailuresOfAChangeAreFinal) {
  int calls = 0;
  const auto change = [&]() -> absl::StatusOr<int> {
    ++calls;
    return absl::UnavailableError("away");
  };
  EXPECT_THAT(ChangeWhenPossible(environment_, {}, nullptr, change),
              StatusIs(absl::StatusCode::kUnavailable));
  EXPECT_EQ(calls, 1);
}

// --- what masters say ----------------------------------------------------------------------------

TEST_F(ShardArrivalTest, WhatBothGroupsSayOfAShardIsOneAnswer) {
  v1::MigrationInfo sender = Told(9, v1::MigrationInfo::PHASE_COPYING, 5, 9000);
  sender.set_waiting_for("the receiver");
  const v1::MigrationInfo receiver = Told(9, v1::MigrationInfo::PHASE_CATCHING_UP, 10, 100);
  const v1::MigrationInfo unheard = Told(8, v1::MigrationInfo::PHASE_WAITING, 0, 50);
  master_.SetMigrations("m1:1", List({unheard, sender}));
  master_.SetMigrations("n1:1", List({receiver}));
  ASSERT_OK_AND_ASSIGN(const auto told,
                       MaintenanceClient(metadata_).Migrations(absl::Seconds(1), nullptr));
  EXPECT_TRUE(told.silent.empty());
  ASSERT_EQ(told.shards.migrations_size(), 2);
  EXPECT_EQ(told.shards.migrations(0).SerializeAsString(), unheard.SerializeAsString());
  const v1::MigrationInfo& both = told.shards.migrations(1);
  EXPECT_EQ(both.phase(), v1::MigrationInfo::PHASE_CATCHING_UP);
  EXPECT_EQ(both.bytes(), 10u);
  EXPECT_EQ(both.since_ms(), 9000u);
  EXPECT_EQ(both.waiting_for(), "the receiver");
}

TEST_F(ShardArrivalTest, TheReceiverIsBelievedAlsoIfItHasTheLowerNumber) {
  v1::MigrationInfo back = Told(9, v1::MigrationInfo::PHASE_INSTALLED, 10, 100);
  back.set_from_group(2);
  back.set_to_group(1);
  master_.SetMigrations("m1:1", List({back}));
  back.set_phase(v1::MigrationInfo::PHASE_COPYING);
  master_.SetMigrations("n1:1", List({back}));
  ASSERT_OK_AND_ASSIGN(const auto told,
                       MaintenanceClient(metadata_).Migrations(absl::Seconds(1), nullptr));
  ASSERT_EQ(told.shards.migrations_size(), 1);
  EXPECT_EQ(told.shards.migrations(0).phase(), v1::MigrationInfo::PHASE_INSTALLED);
}

TEST_F(ShardArrivalTest, AGroupThatIsSilentIsNamed) {
  master_.SetMigrations("n1:1", absl::UnavailableError("away"));
  master_.SetMigrations("m1:1", List({Told(9, v1::MigrationInfo::PHASE_WAITING, 0, 1)}));
  ASSERT_OK_AND_ASSIGN(const auto told,
                       MaintenanceClient(metadata_).Migrations(absl::Seconds(1), nullptr));
  EXPECT_EQ(told.shards.migrations_size(), 1);
  ASSERT_EQ(told.silent.size(), 1u);
  EXPECT_EQ(told.silent.begin()->first, GroupId(2));
  for (const char* address : {"m1:1", "m2:1", "m3:1"}) {
    master_.SetMigrations(address, absl::UnavailableError("away"));
  }
  EXPECT_THAT(MaintenanceClient(metadata_).Migrations(absl::Seconds(1), nullptr),
              StatusIs(absl::StatusCode::kUnavailable));
}

}  // namespace
}  // namespace ballast::client
