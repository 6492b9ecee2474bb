// SPDX-License-Identifier: Apache-2.0
#include "importer/backup/restore.h"

#include "services/master/metadata/shard/shard_rebase.h"
#include "tests/unit/importer/backup/sample_backup.h"

namespace ballast::backup {
namespace {

using master::RebaseShard;
using master::ShardHistory;

class ShardRebaseTest : public ::testing::Test, public master::TestMachine {
 protected:
  std::string Save() { return machine.TakeImage("shard-00000"); }
  absl::Status Load(const std::string& image, const ShardHistory& history) {
    const auto drop = [](const std::string& key) { return key == "dropped"; };
    ASSIGN_OR_RETURN(const std::string rebased, RebaseShard(image, history, drop));
    session = 0;
    RETURN_IF_ERROR(machine.RestoreImage("shard-00000", rebased));
    return machine.RestoreImage("shard-00000", Save());  // as after a snapshot and a restart
  }
  void Collect() {
    v1::master_log::Command command;
    command.mutable_remove_doomed()->set_handles_max(100);
    Apply(command);
  }
};

TEST_F(ShardRebaseTest, RestoringOneBackupRepeatedlyReusesNoIdentifier) {
  const std::string image = Save();
  for (int second = 1; second <= 3; ++second) {
    const auto before = Begin("k", 5);
    const uint64_t generation = Put("k", "v").generation();
    const uint64_t old_session = session;
    const uint64_t fence = shard().fence_version();
    ASSERT_OK(Load(image, {kTaken + absl::Seconds(second)}));
    const auto after = Begin("k", 1);
    EXPECT_GE(after.allocated().first_sequence(), before.allocated().first_sequence() + 5);
    EXPECT_TRUE(shard().IsQuarantined(before.allocated().first_sequence()));
    EXPECT_GT(after.draft_id(), before.draft_id());
    EXPECT_GT(Put("k", "v").generation(), generation);
    EXPECT_GT(session, old_session);
    EXPECT_GT(shard().fence_version(), fence + 1000);
  }
}

TEST_F(ShardRebaseTest, SparesEndAndWhatWasWrittenWithThemIsKept) {
  v1::master_log::Command reserve;
  reserve.mutable_reserve_draft()->set_handle_count(7);
  ASSERT_THAT(Apply(reserve), master::Succeeded());
  ASSERT_OK(Load(Save(), {kTaken}));
  EXPECT_TRUE(shard().drafts().spares().empty());
  EXPECT_TRUE(shard().IsQuarantined(1));
  EXPECT_TRUE(shard().IsQuarantined(7));
}

TEST_F(ShardRebaseTest, TheDisksOverrideASlowClock) {
  constexpr uint64_t kSeen = uint64_t{1} << 46;
  ASSERT_OK(Load(Save(), {absl::UnixEpoch(), kSeen, 2 * kSeen}));
  EXPECT_GT(shard().allocated_mark(), kSeen);
  EXPECT_GT(shard().fence_version(), 2 * kSeen);
}

TEST_F(ShardRebaseTest, RefusesAClockThatWouldExhaustTheHandles) {
  EXPECT_TRUE(absl::IsOutOfRange(Load(Save(), {kTaken + absl::Hours(24 * 365 * 200)})));
}

TEST_F(ShardRebaseTest, DeletesFreeSpaceWhileNewerChunksAreKept) {
  PutChunks("a", {10});
  const uint64_t draft = Write("unfinished", {10}).first;
  PutChunks("b", {10});
  ASSERT_OK(Load(Save(), {kTaken}));
  PutChunks("c", {10});
  const uint64_t c = shard().allocated_mark();
  ASSERT_OK(Load(Save(), {kTaken + absl::Hours(1)}));
  v1::master_log::Command expire;
  expire.mutable_expire_drafts()->add_draft_ids(draft);
  Apply(expire);
  EXPECT_FALSE(shard().IsReferenced(2));
  EXPECT_FALSE(shard().IsProvableGarbage(1));
  for (const char* key : {"a", "b", "c"}) ASSERT_THAT(Delete(key), master::Succeeded());
  now_ms += kGraceMs;
  Collect();
  for (const uint64_t freed : {uint64_t{1}, uint64_t{3}, c}) {
    EXPECT_TRUE(shard().IsProvableGarbage(freed)) << freed;
  }
  for (const uint64_t kept : {uint64_t{2}, uint64_t{4}, c - 1, c + 1}) {
    EXPECT_FALSE(shard().IsProvableGarbage(kept)) << kept;
  }
}

TEST_F(ShardRebaseTest, EndsTrimsSessionsAndGracePeriods) {
  for (const char* key : {"kept", "deleted", "dropped"}) PutChunks(key, {10});
  Delete("deleted");
  v1::master_log::Command trim;
  trim.mutable_trim()->set_handle(1);
  trim.mutable_trim()->set_server_index(1);
  ASSERT_THAT(Apply(trim), master::Succeeded());
  ASSERT_OK(Load(Save(), {kTaken}));
  Collect();
  EXPECT_EQ(shard().trims().size(), 0u);
  EXPECT_EQ(machine.Count().sessions, 0u);
  EXPECT_EQ(machine.Count().objects, 1u);
  EXPECT_EQ(machine.Count().chunks, 1u);
  EXPECT_OK(machine.FindObject("kept"));
  EXPECT_TRUE(shard().IsProvableGarbage(2)) << "deleted";
  EXPECT_FALSE(shard().IsProvableGarbage(3)) << "dropped";
}

}  // namespace
}  // namespace ballast::backup
