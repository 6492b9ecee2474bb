// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "common/types/error.h"
#include "gtest/gtest.h"
#include "tests/unit/services/master/redundancy/object_world.h"

namespace ballast::master {
namespace {

// Shard 0 migrates to group 2, whose time can pass while the sender's stands still.
class ShardReceiverTest : public ObjectWorld, ShardPeers, Clock {
 protected:
  ShardReceiverTest() {
    receiver_.Attach(&receiver_log_);
    receiver_.OnRole(receiver_log_.state(), "");
    PutAndKeepDeleted();
    ShardConfig config;
    config.version = ConfigVersion(1);
    config.owners.assign(kShards, GroupId(1));
    receiver_.OnConfiguration(config);
  }

  // Runs until the receiver has the image and waits for commands.
  void BeginMigration() {
    ShardConfig config;
    config.version = ConfigVersion(2);
    config.owners.assign(kShards, GroupId(1));
    config.owners[0] = GroupId(2);
    member_.OnConfiguration(config);
    receiver_.OnConfiguration(config);
    sim_.RunFor(absl::Milliseconds(500));
    ASSERT_EQ(images_, 1);
  }
  void PauseSender(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      ahead_ += absl::Seconds(1);
      receiver_.proposer().NowMs();
    }
  }
  void FinishMigration() {
    std::exchange(held_, nullptr)();
    sim_.RunFor(absl::Seconds(2));
    ASSERT_TRUE(receiver_machine_.FindShard(ShardId(0))->owned());
  }
  static uint64_t LockClockOf(Member& member, const MasterMachine& machine) {
    return machine.FindShard(ShardId(0))->ClockAt(member.proposer().NowMs());
  }

  int images_ = 0;
  int releases_ = 0;
  bool fails_after_install_ = false;
  absl::Duration ahead_;
  MasterMachine receiver_machine_{GroupId(2), kShards};
  testing::LocalLog receiver_log_{*executor_, receiver_machine_};
  Member receiver_{*executor_, *this, receiver_machine_, {.cluster_id = "cluster", .peers = this}};

 private:
  SteadyTime SteadyNow() override { return sim_.SteadyNow() + ahead_; }
  absl::Time WallNow() override { return sim_.WallNow(); }

  void FetchShard(GroupId, const v1::FetchShardRequest& request,
                  Done<v1::FetchShardResponse> done) override {
    executor_->Post([this, request, done = std::move(done)]() mutable {
      leader().sender.FetchShard(request,
                                 [this, request, done = std::move(done)](auto piece) mutable {
                                   images_ += piece.ok() && request.fetch() == 0 ? 1 : 0;
                                   done(std::move(piece));
                                 });
    });
  }
  void FetchCommands(GroupId, const v1::FetchCommandsRequest& request,
                     Done<v1::FetchCommandsResponse> done) override {
    Task call = [this, request, done = std::move(done)]() mutable {
      if (fails_after_install_ && request.freeze()) done = InstallAndFail(std::move(done));
      leader().sender.FetchCommands(request, std::move(done));
    };
    if (std::exchange(holds_, false)) {
      held_ = std::move(call);
    } else {
      executor_->Post(std::move(call));
    }
  }
  // For the receiver, this is like an InstallShard that is reported as failed and applied nevertheless.
  Done<v1::FetchCommandsResponse> InstallAndFail(Done<v1::FetchCommandsResponse> done) {
    return [this, done = std::move(done)](absl::StatusOr<v1::FetchCommandsResponse> last) mutable {
      mlog::Command command;
      command.mutable_install_shard()->set_version(2);
      command.mutable_install_shard()->set_digest(last->digest());
      receiver_.proposer().Propose(std::move(command), [](const auto&) {});
      done(MakeError(v1::REASON_FETCH_ENDED, "lost"));
    };
  }
  // Without these the sender keeps its frozen shard, and so its lock clock.
  void ReleaseShard(GroupId, const v1::ReleaseShardRequest&,
                    Done<v1::ReleaseShardResponse>) override {
    ++releases_;
  }
  void FinishMigrations(const v1::FinishMigrationsRequest&,
                        Done<v1::FinishMigrationsResponse>) override {}

  bool holds_ = true;
  Task held_;
};

TEST_F(ShardReceiverTest, APauseOfTheSenderDoesNotShortenAnUndoWindowThatBeginsAfterIt) {
  BeginMigration();
  PauseSender(25);
  PutAndKeepDeleted();
  FinishMigration();
  EXPECT_LE(LockClockOf(receiver_, receiver_machine_), LockClockOf(member_, machine_));
}

TEST_F(ShardReceiverTest, ASlowResponseDoesNotRestartTheFetch) {
  BeginMigration();
  PauseSender(8);
  PutAndKeepDeleted();
  FinishMigration();
  EXPECT_EQ(images_, 1);
}

TEST_F(ShardReceiverTest, AFrozenShardWithoutNewCommandsIsInstalledAfterAPause) {
  BeginMigration();
  mlog::Command freeze;
  freeze.mutable_freeze_shard()->set_version(2);
  EXPECT_THAT(Propose(freeze), Succeeded());
  PauseSender(25);
  FinishMigration();
  EXPECT_EQ(images_, 1);
}

TEST_F(ShardReceiverTest, AShardThatAFailedAttemptHasInstalledIsReleased) {
  BeginMigration();
  fails_after_install_ = true;
  FinishMigration();
  EXPECT_EQ(releases_, 1);
}

}  // namespace
}  // namespace ballast::master
