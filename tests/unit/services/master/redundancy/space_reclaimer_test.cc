// SPDX-License-Identifier: Apache-2.0
#include <string>
#include <vector>

#include "services/master/maintenance/reclaimable_space.h"
#include "tests/unit/services/master/redundancy/object_world.h"

namespace ballast::master {
namespace {

class SpaceReclaimerTest : public ObjectWorld {
 protected:
  explicit SpaceReclaimerTest(RepairLimits repair = NoRepair()) : ObjectWorld(repair) {}

  // Places a chunk with `wanted` replicas while server 1 is full.
  void PlaceWithOneFull(uint32_t wanted) { Place(wanted, 999); }

  ChunkHandle PutAndDelete() {
    const std::string key = PutObject(1, kExplicit);
    const ChunkHandle chunk = FirstChunk(key);
    DeleteObject(key);
    return chunk;
  }

  void DeleteIntoDefaultWindow(const std::string& key) {
    constexpr uint64_t kWindowMs = 86'400'000;
    mlog::Command command;
    command.mutable_delete_object()->set_key(key);
    command.mutable_delete_object()->set_grace_ms(kWindowMs);
    command.mutable_undo()->set_default_window_ms(kWindowMs);
    EXPECT_THAT(Apply(command), Succeeded());
  }
  ChunkHandle PutIntoDefaultWindow(const Servers& servers = {1}) {
    std::string key = "default/";
    while (machine_.ShardOf(key += "k") != ShardId(0)) {
    }
    Apply(Prepare(key, 1, kExplicit, {servers}));
    const ChunkHandle chunk = FirstChunk(key);
    DeleteIntoDefaultWindow(key);
    return chunk;
  }

  // `count` objects, a second apart.
  std::vector<ChunkHandle> KeepDeleted(int count) {
    std::vector<ChunkHandle> chunks;
    for (int i = 0; i < count; ++i) {
      chunks.push_back(PutIntoDefaultWindow());
      sim_.RunFor(absl::Seconds(1));
    }
    return chunks;
  }
  // "x" for each chunk that is gone, "." for the others.
  std::string Gone(const std::vector<ChunkHandle>& chunks) {
    std::string text;
    for (const ChunkHandle chunk : chunks) text += server(1).Holds(chunk) ? '.' : 'x';
    return text;
  }
  // As a writer does that was refused. False if it would give up.
  bool WaitForSpace(int seconds) {
    for (int i = 0; i < 2 * seconds; ++i) {
      leader().space.Reclaim();
      if (!leader().space.InProgress()) return false;
      sim_.RunFor(absl::Milliseconds(500));
    }
    return true;
  }

  void ReportFree(uint64_t bytes) {
    for (const uint32_t index : {1u, 2u, 3u}) {
      v1::Heartbeat heartbeat = server(index).MakeHeartbeat(kShards);
      heartbeat.set_capacity_bytes(uint64_t{1} << 40);
      heartbeat.set_used_bytes(heartbeat.capacity_bytes() - bytes);
      server(index).Say(heartbeat);
    }
    sim_.RunFor(absl::Milliseconds(10));
  }

  // Whether a placement of three replicas ends the grace period while server 1 is full.
  bool ShortPlacementReclaims() {
    const ChunkHandle deleted = PutAndDelete();
    PlaceWithOneFull(3);
    return !server(1).Holds(deleted);
  }

  void Place(uint32_t wanted, uint64_t available_on_first) {
    v1::Heartbeat heartbeat = server(1).MakeHeartbeat(kShards);
    heartbeat.set_available_bytes(available_on_first);
    server(1).Say(heartbeat);
    sim_.RunFor(absl::Milliseconds(10));
    PlacementRequest request;
    request.chunk_count = 1;
    request.chunk_bytes = 1000;
    request.wanted_replicas = wanted;
    request.required_replicas = 1;
    EXPECT_TRUE(leader().PlaceChunks(request).ok());
    sim_.RunFor(absl::Seconds(5));
  }
};

TEST_F(SpaceReclaimerTest, TheGracePeriodEndsOnlyWhenAWriteWouldLoseAReplica) {
  const ChunkHandle kept = FirstChunk(PutObject(1, kExplicit));
  const ChunkHandle deleted = PutAndDelete();
  PlaceWithOneFull(2);
  EXPECT_TRUE(server(1).Holds(deleted));
  PlaceWithOneFull(3);
  EXPECT_FALSE(server(1).Holds(deleted));
  EXPECT_TRUE(server(1).Holds(kept));
  EXPECT_TRUE(leader().space.InProgress());
  sim_.RunFor(absl::Seconds(30));
  EXPECT_FALSE(leader().space.InProgress());
}

TEST_F(SpaceReclaimerTest, BacksOffOnlyAfterAReclaimThatDidNotHelp) {
  PlaceWithOneFull(3);  // nothing to reclaim
  EXPECT_TRUE(ShortPlacementReclaims());
  PlaceWithOneFull(1);
  EXPECT_FALSE(ShortPlacementReclaims());
  Place(3, 1'000'000);
  EXPECT_TRUE(ShortPlacementReclaims());
  for (int minute = 0; minute < 60; ++minute) {
    PutObject(1, kExplicit);  // keeps the session alive
    sim_.RunFor(absl::Minutes(1));
  }
  EXPECT_TRUE(ShortPlacementReclaims());
}

TEST_F(SpaceReclaimerTest, ARefusedWriteReclaimsDuringTheBackoff) {
  ASSERT_TRUE(ShortPlacementReclaims());
  const ChunkHandle deleted = PutAndDelete();
  PlacementRequest request;
  request.chunk_count = request.wanted_replicas = request.required_replicas = 1;
  request.chunk_bytes = 1000;
  for (const uint32_t index : {1u, 2u, 3u}) {
    v1::Heartbeat heartbeat = server(index).MakeHeartbeat(kShards);
    heartbeat.set_available_bytes(0);
    heartbeat.set_used_bytes(heartbeat.capacity_bytes());
    server(index).Say(heartbeat);
  }
  sim_.RunFor(absl::Milliseconds(10));
  EXPECT_EQ(ReasonOf(leader().PlaceChunks(request).status()), v1::REASON_NO_SPACE);
  sim_.RunFor(absl::Seconds(5));
  EXPECT_FALSE(server(1).Holds(deleted));
}

TEST_F(SpaceReclaimerTest, WritersOutwaitPlacementsThatWereNeverWritten) {
  const auto leave_free = [&](uint64_t bytes) {
    for (const uint32_t index : {1u, 2u, 3u}) {
      v1::Heartbeat heartbeat = server(index).MakeHeartbeat(kShards);
      heartbeat.set_used_bytes(heartbeat.capacity_bytes() - bytes);
      server(index).Say(heartbeat);
    }
    sim_.RunFor(absl::Milliseconds(10));
  };
  PlacementRequest request;
  request.chunk_count = 1;
  request.wanted_replicas = request.required_replicas = 3;
  request.chunk_bytes = 1000;
  leave_free(999);
  EXPECT_EQ(ReasonOf(leader().PlaceChunks(request).status()), v1::REASON_NO_SPACE);
  EXPECT_FALSE(leader().space.InProgress());
  leave_free(1500);
  ASSERT_TRUE(leader().PlaceChunks(request).ok());
  EXPECT_EQ(ReasonOf(leader().PlaceChunks(request).status()), v1::REASON_NO_SPACE);
  EXPECT_TRUE(leader().space.InProgress());
}

TEST_F(SpaceReclaimerTest, AClientEndsAnUndoWindowOnlyIfADiskIsNearlyFull) {
  const ChunkHandle deleted = PutIntoDefaultWindow();
  for (const bool is_full : {false, true}) {
    ReportFree(is_full ? 1000 : uint64_t{1} << 39);
    leader().space.OnRequest();
    sim_.RunFor(absl::Seconds(5));
    EXPECT_EQ(server(1).Holds(deleted), !is_full);
  }
}

TEST_F(SpaceReclaimerTest, AShortWaitTakesOnlyTheOldestEighth) {
  const std::vector<ChunkHandle> chunks = KeepDeleted(16);
  EXPECT_TRUE(WaitForSpace(10));
  sim_.RunFor(absl::Seconds(30));
  EXPECT_EQ(Gone(chunks), "xx..............");
  leader().space.Reclaim(5000);
  sim_.RunFor(absl::Seconds(30));
  EXPECT_EQ(Gone(chunks), "xxxxxxx.........") << "or what the write needs";
}

TEST_F(SpaceReclaimerTest, AWriterThatKeepsWaitingGetsEverythingInTime) {
  const std::vector<ChunkHandle> chunks = KeepDeleted(16);
  EXPECT_TRUE(WaitForSpace(20));
  EXPECT_EQ(Gone(chunks), std::string(16, 'x'));
}

TEST_F(SpaceReclaimerTest, NoShortageEndsAWindowThatWasSet) {
  // The first was deleted before its bucket got the window.
  Apply(Prepare(KeyInBucket(), 1, kExplicit));
  std::vector<ChunkHandle> chunks = {FirstChunk(KeyInBucket())};
  DeleteIntoDefaultWindow(KeyInBucket());
  chunks.insert(chunks.end(), {PutAndKeepDeleted(), PutIntoDefaultWindow()});
  EXPECT_FALSE(WaitForSpace(60));
  EXPECT_EQ(Gone(chunks), "..x");
  EXPECT_EQ(leader().report.Servers()[0].deleted_bytes(), 0u);
  EXPECT_EQ(machine_.SumDeletedRecordBytes(), 0u);
  mlog::Command restore;
  restore.mutable_restore_deleted()->set_key(KeyInBucket());
  restore.mutable_restore_deleted()->set_generation(
      machine_.FindShard(ShardId(0))->doomed().entries().begin()->second.generation.value());
  EXPECT_THAT(Apply(restore), Succeeded());
}

TEST_F(SpaceReclaimerTest, SlowHeartbeatsLeaveNoTimeForSteps) {
  settings_.set_heartbeat_interval_ms(10'000);
  SetRegistry();
  const std::vector<ChunkHandle> chunks = KeepDeleted(4);
  leader().space.Reclaim();
  sim_.RunFor(absl::Seconds(30));
  EXPECT_EQ(Gone(chunks), "xxxx");
}

TEST_F(SpaceReclaimerTest, AShortPlacementTakesEverythingOnlyIfAStepDidNotHelp) {
  const std::vector<ChunkHandle> chunks = KeepDeleted(8);
  PlaceWithOneFull(3);
  sim_.RunFor(absl::Seconds(30));
  EXPECT_EQ(Gone(chunks), "xxx.....");
  Place(3, 1'000'000);
  PlaceWithOneFull(3);
  sim_.RunFor(absl::Seconds(30));
  EXPECT_EQ(Gone(chunks), "xxxxxx..");
  PlaceWithOneFull(3);
  EXPECT_EQ(Gone(chunks), "xxxxxxxx");
  EXPECT_FALSE(ShortPlacementReclaims());
}

class BlockedRepairTest : public SpaceReclaimerTest {
 protected:
  BlockedRepairTest() : SpaceReclaimerTest(RepairLimits()) {}
};

TEST_F(BlockedRepairTest, ARepairThatLacksSpaceEndsOnlyTheDefaultWindow) {
  const ChunkHandle kept = PutAndKeepDeleted();
  const ChunkHandle deleted = PutIntoDefaultWindow({2});
  for (const uint32_t index : {2u, 3u}) server(index).capacity_bytes = 500;
  sim_.RunFor(absl::Seconds(30));
  ASSERT_TRUE(server(2).Holds(deleted));
  PutObject(2, kExplicit);  // with one replica
  sim_.RunFor(absl::Minutes(2));
  EXPECT_FALSE(server(2).Holds(deleted));
  EXPECT_TRUE(server(1).Holds(kept));
}

TEST_F(BlockedRepairTest, TheGracePeriodEndsOnlyIfAFullDiskHoldsDeletedObjects) {
  const ChunkHandle beside_free_space = PutAndDelete();
  for (const uint32_t index : {2u, 3u}) server(index).capacity_bytes = 500;
  sim_.RunFor(absl::Seconds(30));
  PutObject(2, kExplicit);  // with one replica
  sim_.RunFor(absl::Minutes(2));
  ASSERT_TRUE(server(1).Holds(beside_free_space));

  const std::string key = PutObject(1, kExplicit, {{2}});
  const ChunkHandle on_full_disk = FirstChunk(key);
  DeleteObject(key);
  sim_.RunFor(absl::Minutes(2));
  EXPECT_FALSE(server(2).Holds(on_full_disk));
}

TEST_F(BlockedRepairTest, OnlyTheRepairOfLiveDataEndsUndoWindows) {
  const ChunkHandle on_full_disk = PutIntoDefaultWindow({2});
  for (const uint32_t index : {2u, 3u}) server(index).capacity_bytes = 500;
  sim_.RunFor(absl::Seconds(30));
  const std::string key = KeyInBucket();
  Apply(Prepare(key, 2, kExplicit, {{1}, {1}, {1}}));  // with one replica
  DeleteIntoDefaultWindow(key);
  sim_.RunFor(absl::Minutes(3));
  ASSERT_TRUE(server(2).Holds(on_full_disk));

  PutObject(2, kExplicit);  // is repaired after the deleted chunks
  sim_.RunFor(absl::Minutes(2));
  EXPECT_FALSE(server(2).Holds(on_full_disk));
}

TEST_F(SpaceReclaimerTest, RepairsThatAreBlockedMinutesApartEachTakeOneStep) {
  const std::vector<ChunkHandle> chunks = KeepDeleted(8);
  server(1).available_bytes = 0;
  sim_.RunFor(absl::Seconds(10));
  for (const char* gone : {"x.......", "xx......"}) {
    leader().space.OnRepairBlocked();
    sim_.RunFor(absl::Seconds(70));
    EXPECT_EQ(Gone(chunks), gone);
  }
}

TEST_F(SpaceReclaimerTest, WritersDoNotWaitWhenNothingWasDeleted) {
  PutObject(1, kExplicit);
  leader().space.Reclaim();
  EXPECT_FALSE(leader().space.InProgress());
}

TEST_F(SpaceReclaimerTest, WritersWaitForCompaction) {
  v1::Heartbeat heartbeat = server(1).MakeHeartbeat(kShards);
  heartbeat.set_used_bytes(5000);
  heartbeat.set_compacting_bytes(1000);
  server(1).Say(heartbeat);
  sim_.RunFor(absl::Milliseconds(10));
  EXPECT_TRUE(WaitForSpace(1));
}

TEST_F(SpaceReclaimerTest, WritersWaitForChunksThatHaveJustExpired) {
  PutAndDelete();
  while (machine_.SumDoomed().handles > 0) sim_.RunFor(absl::Seconds(1));
  EXPECT_TRUE(WaitForSpace(1));
  EXPECT_FALSE(WaitForSpace(20));
}

TEST_F(SpaceReclaimerTest, DeletedBytesAreAttributedToTheirDisks) {
  PutObject(1, kExplicit, {{3}});
  DeleteObject(PutObject(1, kExplicit, {{1}, {2}, {1}}));
  DeleteObject(PutObject(2, kExplicit, {{1, 2}}));
  const std::vector<v1::ServerStatus> servers = leader().report.Servers();
  EXPECT_EQ(servers[0].deleted_bytes(), 3000u);
  EXPECT_EQ(servers[1].deleted_bytes(), 2000u);
  EXPECT_EQ(servers[2].deleted_bytes(), 0u);
}

TEST_F(SpaceReclaimerTest, TheOldestGiveWayBeforeADiskIsFullAndWritesWaitBriefly) {
  const std::vector<ChunkHandle> chunks = KeepDeleted(8);
  const auto admits = [&](uint64_t free_bytes) {
    server(1).available_bytes = free_bytes;
    server(1).Beat(kShards);
    sim_.RunFor(absl::Milliseconds(10));
    const PlacementCandidate disk{
        .server = ServerIndex(1), .zone = "", .free_bytes = free_bytes, .capacity_bytes = 32'000};
    const bool admitted = leader().headroom.Admit({disk}, 1);
    sim_.RunFor(absl::Seconds(6));
    return admitted;
  };
  EXPECT_TRUE(admits(1000));
  EXPECT_EQ(Gone(chunks), "........");
  EXPECT_TRUE(admits(999));
  EXPECT_EQ(Gone(chunks), "x.......");
  EXPECT_FALSE(admits(499));
  EXPECT_TRUE(admits(499));
  EXPECT_EQ(Gone(chunks), "xxx.....");
}

TEST(HeadroomPlanTest, ReclaimsOnlyIfThatGivesWritesAnotherDiskOrDomain) {
  std::vector<DiskSpace> disks = {{"a", 3200, 60, 1000}, {"a", 3200, 2000}, {"a", 3200, 2000}};
  EXPECT_EQ(PlanHeadroom(disks, 2).reclaim_bytes, 0u);
  EXPECT_EQ(PlanHeadroom(disks, 3).reclaim_bytes, 100u);
  disks[0].domain = "b";
  EXPECT_EQ(PlanHeadroom(disks, 2).reclaim_bytes, 100u);
  disks[0].compacting_bytes = 40;
  EXPECT_EQ(PlanHeadroom(disks, 3).reclaim_bytes, 0u);
  disks[0] = {"b", 3200, 0, 5};
  EXPECT_EQ(PlanHeadroom(disks, 3).reclaim_bytes, 0u) << "it is full of live data";
  EXPECT_FALSE(PlanHeadroom(disks, 3).exhausted);
  disks[0] = {"b", 3200, 0, 5, 500};
  EXPECT_EQ(PlanHeadroom(disks, 3).reclaim_bytes, 0u) << "only compaction helps";
  EXPECT_TRUE(PlanHeadroom(disks, 3).exhausted);
}

TEST(HeadroomPlanTest, BundlesGetTwoHeadroomsAndTheirWorkingSpace) {
  const auto plan = [](uint64_t free, uint64_t garbage, uint64_t bundling) {
    return PlanBundleHeadroom({DiskSpace{"a", 3200, free, 1000, garbage}}, bundling);
  };
  EXPECT_EQ(plan(200, 0, 0).reclaim_bytes, 0u);
  EXPECT_EQ(plan(100, 100, 10).reclaim_bytes, 40u);
  EXPECT_EQ(plan(40, 1000, 1000).reclaim_bytes, 160u);
  EXPECT_EQ(PlanBundleHeadroom({DiskSpace{"a", 3200, 100, 5}}, 0).reclaim_bytes, 0u);
  EXPECT_FALSE(plan(60, 100, 10).exhausted);
  EXPECT_TRUE(plan(60, 100, 11).exhausted);
  EXPECT_FALSE(plan(150, 100, 1000).exhausted);
  EXPECT_TRUE(plan(49, 100, 0).exhausted);
  EXPECT_TRUE(plan(49, 0, 100).exhausted);
  EXPECT_FALSE(plan(0, 0, 0).exhausted) << "there is nothing to wait for";
}

TEST(HideFullDisksTest, NeverCostsACopyOrAZone) {
  const auto hides = [](size_t width, const char* zone_of_full) {
    std::vector<PlacementCandidate> disks = {
        {ServerIndex(1), zone_of_full, 1}, {ServerIndex(2), "a", 9}, {ServerIndex(3), "a", 9}};
    HideFullDisks(absl::MakeSpan(disks), width,
                  [](const PlacementCandidate& disk) { return disk.free_bytes == 1; });
    return disks[0].free_bytes == 0;
  };
  EXPECT_TRUE(hides(2, "a"));
  EXPECT_FALSE(hides(3, "a"));
  EXPECT_FALSE(hides(2, "b"));
}

}  // namespace
}  // namespace ballast::master
