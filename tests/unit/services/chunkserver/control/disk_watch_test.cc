// SPDX-License-Identifier: Apache-2.0
// What a chunk server says of a disk that gives nothing any more, or less than it did.
#include "services/chunkserver/control/disk_watch.h"

#include <set>
#include <string>
#include <utility>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "services/chunkserver/store/server_identity.h"
#include "tests/unit/services/chunkserver/control/heartbeater_fixture.h"

namespace ballast::chunkserver {
namespace {

class DiskWatchTest : public HeartbeaterFixture {
 protected:
  static constexpr uint64_t kChunks = 20;

  void SetUp() override {
    HeartbeaterFixture::SetUp();
    Serve();
    for (uint64_t i = 1; i <= kChunks; ++i) {
      ASSERT_OK(WriteChunk(*store_, Handle(i), RandomBytes(1000, i)));
    }
    Configure(OneGroup(1, {"127.0.0.1:7500"}));
    ASSERT_EQ(Health(), v1::SERVER_HEALTH_OK);
  }
  static ChunkHandle Handle(uint64_t i) { return ChunkHandle(ShardId(1), i); }

  v1::ServerHealth Health() { return streams_.last().received.back().health(); }
  // What a master that has listened from the beginning takes this server to hold.
  std::set<ChunkHandle> Told() {
    std::set<ChunkHandle> held;
    for (const v1::Heartbeat& heartbeat : streams_.last().received) {
      for (const v1::ShardReport& report : heartbeat.shards()) {
        if (report.full_begin() && report.shard() == 1) {
          held.clear();
        }
        for (const v1::ReplicaReport& replica : report.replicas()) {
          if (replica.corrupt()) {
            held.erase(ChunkHandle(replica.handle()));
          } else {
            held.insert(ChunkHandle(replica.handle()));
          }
        }
        for (const uint64_t removed : report.removed_handles()) {
          held.erase(ChunkHandle(removed));
        }
      }
    }
    return held;
  }
};

TEST_F(DiskWatchTest, AFolderThatVanishesIsAFailedDiskAndItsReturnIsNoticed) {
  for (const bool unmounted : {false, true}) {
    const size_t held = store_->Usage().chunk_count;
    fs_.Vanish(kFolder, unmounted);
    world_.RunFor(absl::Seconds(3));
    EXPECT_EQ(Health(), v1::SERVER_HEALTH_FAILED);
    EXPECT_NE(streams_.last().received.back().health_text().find(kFolder), std::string::npos);
    EXPECT_FALSE(WriteChunk(*store_, Handle(1000), "into the mount point").ok());
    world_.RunFor(absl::Minutes(2));
    EXPECT_EQ(Health(), v1::SERVER_HEALTH_FAILED);
    fs_.Return();
    const std::string lost = store_->layout().ChunkFile(Handle(unmounted ? 1 : 2));
    ASSERT_OK(fs_.Remove(lost));
    world_.RunFor(absl::Seconds(3));
    EXPECT_EQ(Health(), v1::SERVER_HEALTH_OK);
    EXPECT_EQ(store_->Usage().chunk_count, held - 1);
    EXPECT_EQ(Told().size(), held - 1) << "what was lost meanwhile is not reported";
    EXPECT_OK(WriteChunk(*store_, Handle(unmounted ? 1001 : 1002), "in its place"));
    ASSERT_OK(store_->Delete(Handle(unmounted ? 1001 : 1002), 0));
  }
  EXPECT_TRUE(fatal_.empty());
}

TEST_F(DiskWatchTest, SoIsAFolderOfChunksThatIsAMountOfItsOwn) {
  fs_.Vanish("/cs/chunks", /*leaves_mount_point=*/true);
  world_.RunFor(absl::Seconds(3));
  EXPECT_EQ(Health(), v1::SERVER_HEALTH_FAILED);
  world_.RunFor(absl::Minutes(2));
  EXPECT_EQ(Health(), v1::SERVER_HEALTH_FAILED) << "an empty folder is not what it held";
  fs_.Return();
  world_.RunFor(absl::Seconds(3));
  EXPECT_EQ(Health(), v1::SERVER_HEALTH_OK);
  EXPECT_EQ(Told().size(), kChunks);
}

TEST_F(DiskWatchTest, FilesThatAreRemovedByHandAreReportedWithinAMinute) {
  for (uint64_t i = 1; i <= kChunks; ++i) {
    ASSERT_OK(fs_.Remove(store_->layout().ChunkFile(Handle(i))));
  }
  world_.RunFor(absl::Minutes(1));
  EXPECT_EQ(Told().size(), 0u);
  EXPECT_EQ(Health(), v1::SERVER_HEALTH_OK) << "the disk is fine, and can take new ones";
}

TEST_F(DiskWatchTest, DamageFoundOnAFullDiskIsListedOnceThereIsSpace) {
  ASSERT_OK(fs_.FlipBit(store_->layout().ChunkFile(Handle(1)), kChunkPrefixBytes, 0));
  fs_.SetSpace(0);
  ASSERT_FALSE(store_->Verify(Handle(1)).ok());
  world_.RunFor(2 * DiskWatch::kTryInterval);
  ASSERT_FALSE(ReadFile(fs_, store_->layout().DamagedFile(), KiB(1)).ok());
  fs_.SetSpace(GiB(1));
  world_.RunFor(2 * DiskWatch::kTryInterval);
  EXPECT_THAT(ReadFile(fs_, store_->layout().DamagedFile(), KiB(1)),
              ::ballast::testing::IsOkAndHolds(::testing::HasSubstr(Handle(1).ToString())));
}

TEST_F(DiskWatchTest, ADiskThatReadsNothingHasFailedAlthoughNobodyReads) {
  world_.RunFor(absl::Minutes(1));
  fs_.FailReads("/chunks/");
  world_.RunFor(absl::Seconds(15));
  EXPECT_EQ(Health(), v1::SERVER_HEALTH_FAILED);
  fs_.FailReads("");
  world_.RunFor(absl::Seconds(15));
  EXPECT_EQ(Health(), v1::SERVER_HEALTH_OK);
  EXPECT_EQ(Told().size(), kChunks);
}

TEST_F(DiskWatchTest, OneUnreadableFileIsReportedAndNothingElse) {
  world_.RunFor(absl::Minutes(1));
  fs_.FailReads(Handle(3).ToString());
  world_.RunFor(absl::Minutes(10));
  EXPECT_EQ(Health(), v1::SERVER_HEALTH_OK);
  EXPECT_EQ(Told().size(), kChunks - 1);
}

TEST_F(DiskWatchTest, ADiskThatRefusesWritesIsDegradedUntilItTakesThemAgain) {
  fs_.FailSyncs("staging");
  EXPECT_FALSE(WriteChunk(*store_, Handle(1000), "hello").ok());
  world_.RunFor(absl::Minutes(1));
  EXPECT_EQ(Health(), v1::SERVER_HEALTH_DEGRADED);
  fs_.FailSyncs("");
  world_.RunFor(absl::Seconds(10));
  EXPECT_EQ(Health(), v1::SERVER_HEALTH_OK);
}

TEST_F(DiskWatchTest, ADiskThatDoesNotAnswerHasFailedUntilItDoes) {
  disk_hangs_ = true;
  world_.RunFor(DiskWatch::kHungAfter - absl::Seconds(5));
  EXPECT_EQ(Health(), v1::SERVER_HEALTH_OK);
  world_.RunFor(absl::Seconds(10));
  EXPECT_EQ(Health(), v1::SERVER_HEALTH_FAILED);
  disk_hangs_ = false;
  for (Task& task : hanging_) {
    disk_->Post(std::move(task));
  }
  hanging_.clear();
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(Health(), v1::SERVER_HEALTH_OK);
}

TEST_F(DiskWatchTest, WritingIsProbedOnlyWhileAWriteIsSlow) {
  int probes = 0;
  fs_.SetObserver([&](const std::string& what) { probes += what.ends_with("staging/probe"); });
  world_.RunFor(absl::Seconds(10));
  EXPECT_EQ(probes, 0);
  ASSERT_OK_AND_ASSIGN(const auto writer, store_->StartWrite(Handle(1000), 0));
  world_.RunFor(absl::Seconds(10));
  EXPECT_GT(probes, 0);
  EXPECT_EQ(Health(), v1::SERVER_HEALTH_OK) << "a slow client is no fault of the disk";
  fs_.SetObserver(nullptr);
}

class FirstScanTest : public HeartbeaterFixture {};

TEST_F(FirstScanTest, IsAFailedDiskWhenItDoesNotGetOn) {
  Configure(OneGroup(1, {"127.0.0.1:7500"}));
  world_.RunFor(absl::Seconds(30));
  EXPECT_EQ(streams_.last().received.back().health(), v1::SERVER_HEALTH_LOADING);
  world_.RunFor(absl::Seconds(40));
  EXPECT_EQ(streams_.last().received.back().health(), v1::SERVER_HEALTH_FAILED);
  Serve();
  world_.RunFor(absl::Seconds(3));
  EXPECT_EQ(streams_.last().received.back().health(), v1::SERVER_HEALTH_OK);
}

TEST_F(DiskWatchTest, AFolderThatAnotherProcessHasUsedEndsThisOne) {
  ASSERT_OK(WriteFileAtomically(fs_, "/cs/boot_epoch",
                                SealText("ballast boot epoch, format 1\nboot_epoch 2\n")));
  world_.RunFor(absl::Seconds(5));
  ASSERT_EQ(fatal_.size(), 1u);
}

}  // namespace
}  // namespace ballast::chunkserver
