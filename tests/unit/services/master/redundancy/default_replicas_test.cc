// SPDX-License-Identifier: Apache-2.0
#include "common/store/table_directory.h"
#include "services/master/metadata/commands.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/memory_store.h"
#include "tests/unit/services/master/redundancy/object_world.h"

namespace ballast::master {
namespace {

class DefaultReplicasTest : public ObjectWorld {
 protected:
  uint32_t Wanted(const std::string& key) {
    EXPECT_EQ(StoredChunk(machine_, FirstChunk(key))->wanted_replicas(),
              ObjectAt(key).wanted_replicas());
    return ObjectAt(key).wanted_replicas();
  }
  mlog::Result Follow(const std::string& key, uint32_t replicas, uint64_t version) {
    mlog::Command command;
    command.mutable_follow_default_replicas()->add_keys(key);
    command.mutable_follow_default_replicas()->set_default_replicas(replicas);
    command.mutable_follow_default_replicas()->set_registry_version(version);
    return Propose(command);
  }
  // An upload that wants and requires two replicas, with one finished part. Returns its chunk.
  ChunkHandle LeaveUploadOpen(const std::string& key, ReplicaSource source) {
    const auto fill = [&](auto& op) {
      op.set_key(key);
      op.set_wanted_replicas(2);
      op.set_required_replicas(2);
      op.set_replica_source(source);
      op.set_expiry_ms(3600'000);
    };
    mlog::Command command;
    fill(*command.mutable_begin_upload());
    const uint64_t upload = Apply(command).draft_id();
    fill(*command.mutable_begin_write());
    command.mutable_begin_write()->set_upload_id(upload);
    command.mutable_begin_write()->set_part_number(1);
    command.mutable_begin_write()->set_chunk_count(1);
    const mlog::Result part = Apply(command);
    const ChunkHandle chunk(ShardId(0), part.allocated().first_sequence());
    server(1).Put(chunk);
    server(2).Put(chunk);
    Seal({part.draft_id(), chunk}, {1, 2});
    mlog::Command::FinishPart& finish = *command.mutable_finish_part();
    finish.set_draft_id(part.draft_id());
    finish.set_chunk_count(1);
    finish.set_size_bytes(1000);
    finish.set_crc32c(7);
    EXPECT_THAT(Apply(command), Succeeded());
    return chunk;
  }
};

TEST_F(DefaultReplicasTest, OnlyObjectsKnownToFollowTheSettingAreLowered) {
  const std::string follows = PutObject(2, kDefault);
  const std::string requested = PutObject(2, kExplicit);
  const std::string unrecorded = PutObject(2, kUnrecorded);
  const Generation generation = ObjectAt(follows).generation();
  SetDefault(3);
  EXPECT_EQ(Wanted(follows), 3u);
  EXPECT_EQ(Wanted(requested), 2u);
  EXPECT_EQ(Wanted(unrecorded), 3u);
  SetDefault(1);
  EXPECT_EQ(Wanted(follows), 1u);
  EXPECT_EQ(Wanted(requested), 2u);
  EXPECT_EQ(Wanted(unrecorded), 3u);
  EXPECT_EQ(ObjectAt(follows).generation(), generation);
}

TEST_F(DefaultReplicasTest, AShardAwaitsTheSettingUntilItsObjectsHaveIt) {
  PutObject(2, kDefault);
  v1::Registry registry = member_.directory().registry();
  registry.mutable_settings()->set_default_replicas(3);
  const Shard& shard = *machine_.FindShard(ShardId(0));
  EXPECT_TRUE(DefaultReplicasPlanner().HasWork(shard, registry));
  SetDefault(3);
  EXPECT_FALSE(DefaultReplicasPlanner().HasWork(shard, registry));
}

TEST(DefaultReplicasPlannerTest, ADamagedTableIsNoWorkUntilItIsRetried) {
  bool damaged = false;
  testing::MemFileSystem fs;
  TestMachine stored(1, /*owned=*/false, 1, testing::MemoryOpener(&damaged));
  stored.machine.UseTables(
      std::make_shared<store::TableDirectory>(fs, store::TableDirectory::Options{.path = "/"}));
  ASSERT_THAT(stored.Configure({1}), Succeeded());
  ASSERT_THAT(stored.PutChunks("key", {1000}), Succeeded());
  v1::Registry registry;
  registry.set_version(1);
  registry.mutable_settings()->set_default_replicas(4);
  DefaultReplicasPlanner planner;
  const auto plan = [&] { return planner.Plan(stored.machine, registry, 100); };

  damaged = true;
  EXPECT_EQ(plan().value().follow_default_replicas().keys_size(), 0);
  EXPECT_FALSE(plan().has_value());
  EXPECT_FALSE(planner.HasWork(stored.shard(), registry));
  damaged = false;
  planner.RetryDamaged();
  EXPECT_EQ(plan().value().follow_default_replicas().keys_size(), 1);
}

TEST_F(DefaultReplicasTest, AWriteThatSpansAChangeFollowsIt) {
  const std::string key = NewKey();
  const mlog::Command commit = Prepare(key, 2, kDefault);
  SetDefault(3);
  ASSERT_THAT(Apply(commit), Succeeded());
  sim_.RunFor(absl::Seconds(1));
  EXPECT_EQ(Wanted(key), 3u);
}

TEST_F(DefaultReplicasTest, AnOpenUploadFollowsTheSetting) {
  PutObject(2, kDefault);
  const std::string key = NewKey();
  const ChunkHandle follows = LeaveUploadOpen(key, kDefault);
  const ChunkHandle requested = LeaveUploadOpen(key, kExplicit);
  for (const uint32_t replicas : {3, 1}) {
    SetDefault(replicas);
    EXPECT_EQ(StoredChunk(machine_, follows)->wanted_replicas(), replicas);
    EXPECT_EQ(StoredChunk(machine_, requested)->wanted_replicas(), 2u);
  }
  MasterMachine restored(GroupId(1), kShards);
  for (const std::string& name : machine_.ImageNames()) {
    EXPECT_TRUE(restored.RestoreImage(name, machine_.TakeImage(name)).ok());
  }
}

TEST_F(DefaultReplicasTest, AnOpenUploadFollowsItsBucket) {
  const ChunkHandle chunk = LeaveUploadOpen(KeyInBucket(), kDefault);
  v1::Protection& protection = *settings_.add_protections();
  protection.set_bucket("b");
  protection.set_failures(2);
  SetRegistry();
  sim_.RunFor(absl::Seconds(70));
  EXPECT_EQ(StoredChunk(machine_, chunk)->wanted_replicas(), 3u);
}

TEST_F(DefaultReplicasTest, AnOpenWriteKeepsTheReplicasThatItsClientRequires) {
  mlog::Command command;
  mlog::Command::BeginWrite& begin = *command.mutable_begin_write();
  begin.set_key(PutObject(2, kDefault));
  begin.set_wanted_replicas(3);
  begin.set_required_replicas(2);
  begin.set_replica_source(kDefault);
  begin.set_expiry_ms(3600'000);
  const DraftId draft(Apply(command).draft_id());
  SetDefault(1);
  EXPECT_EQ(machine_.FindShard(ShardId(0))->drafts().Find(draft)->wanted_replicas, 2u);
}

TEST_F(DefaultReplicasTest, ManyObjectsTakeSeveralCommandsAndThenNoMore) {
  std::vector<std::string> keys(2 * kFollowKeysMax + 1);
  for (std::string& key : keys) key = PutObject(2, kDefault);
  DeleteObject(PutObject(2, kDefault));
  ASSERT_THAT(Apply(Prepare(keys[0], 2, kDefault)), Succeeded());
  SetDefault(3);
  for (const std::string& key : keys) ASSERT_EQ(Wanted(key), 3u);
  EXPECT_FALSE(
      DefaultReplicasPlanner().Plan(machine_, member_.directory().registry(), 1).has_value());
}

// The scan that a new setting starts may have passed the object before it has its new number.
TEST_F(DefaultReplicasTest, ADeletedObjectIsOfferedForConversionAgainWhenItsReplicasChange) {
  struct Changes : ChunkObserver {
    void OnChunkAdded(ChunkHandle, ChunkRecord&) override {}
    void OnLocationsChanged(ChunkHandle, ChunkRecord&) override {}
    void OnTrimsChanged(ChunkHandle) override {}
    void OnChunkRemoved(ChunkHandle, const ChunkRecord&) override {}
    void OnShardReplaced(ShardId) override {}
    void OnObjectChanged(ShardId, absl::string_view key, Generation generation) override {
      seen.emplace_back(std::string(key), generation.value());
    }
    std::vector<std::pair<std::string, uint64_t>> seen;
  } changes;
  const std::string key = KeyInBucket();
  ASSERT_THAT(Apply(Prepare(key, 2, kDefault)), Succeeded());
  const uint64_t generation = ObjectAt(key).generation().value();
  DeleteIntoUndoWindow(key);
  machine_.SetObserver(&changes);
  SetDefault(3);
  machine_.SetObserver(nullptr);
  EXPECT_THAT(changes.seen, ::testing::Contains(::testing::Pair(key, generation)));
}

TEST_F(DefaultReplicasTest, DeletedObjectsFollowTheSettingAndAreRestoredWithIt) {
  const std::string key = KeyInBucket();
  const ChunkHandle requested = PutAndKeepDeleted();
  std::vector<ChunkHandle> chunks(kFollowKeysMax + 1);
  mlog::Command restore;
  restore.mutable_restore_deleted()->set_key(key);
  for (ChunkHandle& chunk : chunks) {
    ASSERT_THAT(Apply(Prepare(key, 2, kDefault)), Succeeded());
    chunk = FirstChunk(key);
    restore.mutable_restore_deleted()->set_generation(ObjectAt(key).generation().value());
    DeleteIntoUndoWindow(key);
  }
  for (const uint32_t replicas : {1, 3}) {
    SetDefault(replicas);
    for (const ChunkHandle chunk : chunks)
      ASSERT_EQ(StoredChunk(machine_, chunk)->wanted_replicas(), replicas);
    EXPECT_EQ(StoredChunk(machine_, requested)->wanted_replicas(), 1u);
    uint64_t disk_bytes = 0;
    for (const auto& [position, entry] : machine_.FindShard(ShardId(0))->doomed().entries())
      disk_bytes += DoomedList::DiskBytes(entry);
    EXPECT_EQ(disk_bytes, 1000 * (1 + replicas * chunks.size()));
    EXPECT_FALSE(
        DefaultReplicasPlanner().Plan(machine_, member_.directory().registry(), 1).has_value());
  }
  ASSERT_THAT(Apply(restore), Succeeded());
  EXPECT_EQ(Wanted(key), 3u);
}

TEST_F(DefaultReplicasTest, ALeaderWithAnOutdatedSettingLowersNothing) {
  const std::string key = PutObject(2, kDefault);
  ASSERT_THAT(Follow(key, 3, registry_version_ + 1), Succeeded());
  ASSERT_THAT(Follow(key, 2, registry_version_), Succeeded());
  sim_.RunFor(absl::Seconds(1));
  EXPECT_EQ(Wanted(key), 3u);
}

TEST_F(DefaultReplicasTest, TheCommandChecksAgainWhenItIsApplied) {
  const std::string key = PutObject(3, kExplicit);
  EXPECT_THAT(Follow(key, 1, 9), Succeeded());
  EXPECT_EQ(Wanted(key), 3u);
  EXPECT_THAT(Follow("missing", 1, 9), Succeeded());
  EXPECT_THAT(Follow(key, 0, 9), RefusedFor(v1::REASON_INVALID_ARGUMENT));
  EXPECT_THAT(Follow(key, 6, 9), RefusedFor(v1::REASON_INVALID_ARGUMENT));
}

TEST_F(DefaultReplicasTest, AnObjectCanReturnToTheSetting) {
  v1::SetReplicationRequest request;
  request.set_key(PutObject(3, kExplicit));
  request.set_follow_default(true);
  ASSERT_THAT(Apply(ToCommand(ShardId(0), request, settings_)), Succeeded());
  EXPECT_EQ(Wanted(request.key()), 2u);
  SetDefault(1);
  EXPECT_EQ(Wanted(request.key()), 1u);
}

TEST_F(DefaultReplicasTest, RewritingAnOldObjectDoesNotPinItsCount) {
  const std::string key = PutObject(2, kUnrecorded);
  mlog::Command commit = Prepare(key, 2, kExplicit);
  commit.mutable_commit()->set_if_generation_match(ObjectAt(key).generation().value());
  ASSERT_THAT(Apply(commit), Succeeded());
  EXPECT_EQ(ObjectAt(key).replica_source(), kUnrecorded);
  ASSERT_THAT(Apply(Prepare(key, 2, kExplicit)), Succeeded());
  EXPECT_EQ(ObjectAt(key).replica_source(), kExplicit);
}

TEST_F(DefaultReplicasTest, SnapshotsKeepSourcesAndTheFollowedVersion) {
  PutObject(2, kDefault);
  PutObject(2, kExplicit);
  PutObject(2, kUnrecorded);
  ASSERT_THAT(Apply(Prepare(KeyInBucket(), 2, kDefault)), Succeeded());
  DeleteIntoUndoWindow(KeyInBucket());
  const DraftId draft(Prepare(NewKey(), 1, kExplicit).commit().draft_id());
  SetDefault(3);
  MasterMachine restored(GroupId(1), kShards);
  for (const std::string& name : machine_.ImageNames()) {
    ASSERT_TRUE(restored.RestoreImage(name, machine_.TakeImage(name)).ok());
  }
  const Shard& shard = *restored.FindShard(ShardId(0));
  EXPECT_EQ(shard.objects().CountChangedBy(shard.DefaultOf(4, registry_version_)), 2u);
  EXPECT_EQ(shard.objects().CountChangedBy(shard.DefaultOf(1, registry_version_)), 1u);
  EXPECT_EQ(shard.objects().CountChangedBy(shard.DefaultOf(1, registry_version_ - 1)), 0u);
  EXPECT_TRUE(shard.doomed().IsChangedBy(shard.DefaultOf(1, registry_version_)));
  EXPECT_FALSE(shard.doomed().IsChangedBy(shard.DefaultOf(3, registry_version_)));
  EXPECT_EQ(shard.drafts().Find(draft)->replica_source, kExplicit);
}

}  // namespace
}  // namespace ballast::master
