// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/types/objects/history.h"
#include "gtest/gtest.h"
#include "services/master/metadata/history/as_of_reads.h"
#include "services/master/metadata/objects/version_commands.h"
#include "services/master/metadata/shard/image_records.h"
#include "services/master/metadata/shard/shard_rebase.h"
#include "tests/support/hex_example.h"
#include "tests/unit/services/master/versions/undo_fixture.h"

// What the simulator of tests/sim/history/history_world.h does not reach.

namespace ballast::master {
namespace {

class UndoTest : public UndoFixture {
 protected:
  uint64_t KeepChunks(const std::string& key) {
    const auto [draft, chunks] = Write(key, {100, 7});
    return Log(CommitCommand(key, draft, chunks)).generation();
  }
  mlog::Result Restore(const std::string& key, uint64_t generation) {
    mlog::Command command = Next();
    command.mutable_restore_deleted()->set_key(key);
    command.mutable_restore_deleted()->set_generation(generation);
    command.mutable_restore_deleted()->set_modified_unix_ms(++wall_ms);
    return Log(command);
  }
  void Retain(const std::string& key) {
    mlog::Command command = RemoveCommand({}, key);
    command.mutable_undo()->set_retains(true);
    command.mutable_undo()->set_erases(true);  // as when the metadata's disk is full
    ASSERT_THAT(Log(command), Succeeded());
  }
  void FreeRetained(uint64_t age_ms, const std::string& bucket = "") {
    mlog::Command command;
    command.mutable_expire_deleted()->set_retained_age_ms(age_ms);
    command.mutable_expire_deleted()->set_retained_bucket(bucket);
    Log(command);
    Expire();
  }
  void SetWindow(uint64_t window_ms) {
    mlog::Command command = Rules();
    command.mutable_set_bucket_rules()->mutable_undo()->set_window_ms(window_ms);
    ASSERT_THAT(Log(command), Succeeded());
  }
  // These two as an endpoint does it. Returns the name for Summary.
  std::string DeleteBucket() {
    EXPECT_THAT(Apply(RulesCommand(mlog::VERSIONING_UNSPECIFIED)), Succeeded());
    return absl::StrCat("b/", revision);
  }
  void AttachEntries(const std::string& deleted) {
    mlog::Command command = Rules();
    command.mutable_set_bucket_rules()->set_revision(UndoOwner::Parse(deleted).deleted_revision);
    EXPECT_THAT(Log(command), Succeeded());
  }
  void Expire(uint64_t grace_ms = kGraceMs) {
    mlog::Command command;
    command.mutable_undo()->set_default_window_ms(grace_ms);
    command.mutable_expire_deleted()->set_default_window_ms(grace_ms);
    Apply(command);
    command.mutable_remove_doomed()->set_handles_max(100);
    Apply(command);
  }
  v1::GetHistoryResponse::Bucket Summary(const std::string& bucket = "b") {
    v1::GetHistoryRequest request;
    request.add_buckets(bucket);
    v1::GetHistoryResponse response;
    ReadHistory(machine, request, wall_ms, kGraceMs, response);
    return response.buckets(0);
  }
};

TEST_F(UndoTest, ARestoredEntryIsFollowedThroughLaterDeletions) {
  const uint64_t first = KeepChunks("b/k");
  Drop("b/k");
  const uint64_t second = Restore("b/k", first).generation();
  EXPECT_GT(second, first);
  EXPECT_EQ(shard().doomed().size(), 0u);
  EXPECT_EQ(Restore("b/k", first).generation(), second) << "it is current already";
  Keep("b/k", "other");
  ASSERT_THAT(Restore("b/k", first), Succeeded());
  EXPECT_EQ((*machine.FindObject("b/k"))->size_bytes(), 107u);
  EXPECT_EQ(Summary().deleted_bytes(), 5u);
}

TEST_F(UndoTest, KeepsNothingOfReservedKeysOrOfKeysWithoutABucket) {
  for (const std::string key : {".ballast/access_keys/secret", "plain"}) {
    const uint64_t generation = Keep(key);
    Drop(key);
    EXPECT_THAT(Restore(key, generation), RefusedFor(v1::REASON_OBJECT_NOT_FOUND));
  }
  EXPECT_EQ(shard().auxiliary().records().size(), 0u);
}

TEST_F(UndoTest, NoWindowShortageOrBackupEndsARetainedEntry) {
  SetWindow(0);
  std::map<std::string, uint64_t> generations;
  for (const std::string& key :
       {std::string("b/k"), std::string("plain"), std::string(70, 'x') + "/k"}) {
    generations[key] = KeepChunks(key);
    Retain(key);
  }
  EXPECT_EQ(machine.SumDoomed().handles, 0u) << "their space is not available";
  EXPECT_EQ(machine.SumDeletedRecordBytes(), 0u);
  DeleteBucket();
  mlog::Command end;
  end.mutable_shorten_grace();
  Log(end);
  end.mutable_expire_deleted()->set_all(true);
  Log(end);
  Pass(2 * kUndoWindowMsMax);
  Expire();
  KeepChunks("c/ordinary");
  Drop("c/ordinary");
  const auto image =
      RebaseShard(machine.TakeImage("shard-00000"), {.now = absl::FromUnixMillis(wall_ms)},
                  [](const std::string&) { return false; });
  ASSERT_OK(image.status());
  ASSERT_OK(machine.RestoreImage("shard-00000", *image));
  Expire();
  session = 0;  // the backup has ended it
  for (const auto& [key, generation] : generations)
    EXPECT_THAT(Restore(key, generation), Succeeded()) << key;
  EXPECT_EQ(shard().chunks().chunk_count(), 6u);
}

TEST_F(UndoTest, RetainedEntriesAreFreedByAgeAndBucket) {
  for (const std::string key : {"b/old", "c/old", "b/new"}) KeepChunks(key);
  Retain("b/old");
  Retain("c/old");
  Pass(10 * kGraceMs);
  Retain("b/new");
  FreeRetained(kUndoWindowMsMax);
  EXPECT_EQ(Summary().deleted_entries(), 2u);
  FreeRetained(5 * kGraceMs, "b");
  EXPECT_EQ(Summary().deleted_entries(), 1u);
  EXPECT_EQ(Summary("c").deleted_entries(), 1u);
  FreeRetained(0);
  EXPECT_EQ(shard().auxiliary().records().size(), 0u);
  EXPECT_EQ(shard().chunks().chunk_count(), 0u);
}

TEST_F(UndoTest, AWindowOfZeroErasesWhatIsKeptAndWhatFollows) {
  KeepChunks("b/earlier");
  KeepChunks("b/later");
  Drop("b/earlier");
  SetWindow(0);
  Drop("b/later");
  Expire();
  EXPECT_EQ(shard().auxiliary().records().size(), 0u);
  EXPECT_EQ(shard().chunks().chunk_count(), 0u);
}

TEST_F(UndoTest, ALoweredGracePeriodDoesNotShortenAWindow) {
  SetWindow(10 * kGraceMs);
  const uint64_t generation = KeepChunks("b/k");
  KeepChunks("c/k");
  Drop("b/k");
  Drop("c/k");
  mlog::Command shorten;
  shorten.mutable_shorten_grace()->set_keeps_windows(true);
  Apply(shorten);
  mlog::Command remove;
  remove.mutable_remove_doomed()->set_handles_max(100);
  Apply(remove);
  EXPECT_EQ(machine.SumDoomed().last_grace_due_ms, 0u);
  EXPECT_EQ(Summary("c").complete_from_unix_ms(), wall_ms);
  EXPECT_THAT(Restore("b/k", generation), Succeeded());
}

TEST_F(UndoTest, ARaisedGracePeriodKeepsTheChunksThatAreWaiting) {
  const uint64_t generation = KeepChunks("b/k");
  Drop("b/k");
  Pass(2 * kGraceMs);
  Expire(3 * kGraceMs);
  EXPECT_THAT(Restore("b/k", generation), Succeeded());
}

TEST_F(UndoTest, TheEntriesOfADeletedBucketKeepItsWindow) {
  SetWindow(10 * kGraceMs);
  const uint64_t generation = KeepChunks("b/k");
  Drop("b/k");
  ASSERT_THAT(Apply(RulesCommand(mlog::VERSIONING_UNSPECIFIED)), Succeeded());
  Pass(9 * kGraceMs);
  Expire();
  EXPECT_THAT(Restore("b/k", generation), Succeeded());
}

TEST_F(UndoTest, BucketsOfOneNameEachKeepTheirWindow) {
  ++revision;
  KeepChunks("b/default");
  Drop("b/default");
  const std::string first = DeleteBucket();
  SetWindow(10 * kGraceMs);
  const uint64_t generation = KeepChunks("b/k");
  Drop("b/k");
  const std::string second = DeleteBucket();
  SetWindow(0);
  KeepChunks("b/k");
  Drop("b/k");
  Expire();
  Reload();
  EXPECT_EQ(Summary(first).deleted_entries(), 1u);
  EXPECT_EQ(Summary(second).deleted_entries(), 1u);
  EXPECT_EQ(Summary(second).window_ms(), 10 * kGraceMs);
  EXPECT_EQ(Summary().deleted_entries(), 0u);
  EXPECT_EQ(shard().chunks().chunk_count(), 4u);

  SetWindow(100 * kGraceMs);
  Pass(9 * kGraceMs);
  Expire();
  EXPECT_EQ(Summary(first).deleted_entries(), 0u) << "a later bucket does not extend it either";
  EXPECT_THAT(Restore("b/k", generation), Succeeded());
  Pass(kGraceMs);
  Expire();
  EXPECT_EQ(shard().auxiliary().records().size(), 0u);
}

TEST_F(UndoTest, ARestoredBucketGetsItsEntriesAndItsReachBack) {
  SetWindow(10 * kGraceMs);
  const uint64_t reach = Summary().complete_from_unix_ms();
  KeepChunks("b/k");
  Drop("b/k");
  const std::string deleted = DeleteBucket();
  Pass(5 * kGraceMs);
  Expire();
  SetWindow(10 * kGraceMs);
  for (int i = 0; i < 2; ++i) AttachEntries(deleted);
  EXPECT_EQ(Summary().complete_from_unix_ms(), reach);
  EXPECT_EQ(Summary().window_ms(), 10 * kGraceMs);
  EXPECT_EQ(Summary().deleted_entries(), 1u);
  EXPECT_EQ(Summary(deleted).deleted_entries(), 0u);
  SetWindow(0);
  Expire();
  EXPECT_EQ(shard().chunks().chunk_count(), 0u);
}

TEST_F(UndoTest, AProbeOrALateRemovalOfRulesDetachesNothing) {
  const mlog::Command probe = RulesCommand(mlog::VERSIONING_UNSPECIFIED);
  const mlog::Command removal = RulesCommand(mlog::VERSIONING_UNSPECIFIED);
  for (const mlog::Command& command : {probe, removal}) {
    Keep("b/k");
    Drop("b/k");
    ASSERT_THAT(Apply(command), Succeeded());
    EXPECT_EQ(Summary().deleted_entries(), 1u);
    ASSERT_THAT(Apply(removal), Succeeded());
  }
}

TEST_F(UndoTest, AttachingEntriesLeavesNoRulesOnAShardWithoutThem) {
  AttachEntries(DeleteBucket());
  EXPECT_EQ(shard().FindRules("b"), nullptr);
}

TEST_F(UndoTest, TooManyBucketsLoseEntriesAndSaySo) {
  for (size_t i = 0; i <= DeletedEntries::kDefaultBucketsMax; ++i) {
    Keep(absl::StrCat(i, "/k"));
    Drop(absl::StrCat(i, "/k"));
  }
  const std::string last = absl::StrCat(DeletedEntries::kDefaultBucketsMax);
  EXPECT_EQ(Summary(last).deleted_entries(), 0u);
  EXPECT_EQ(Summary(last).complete_from_unix_ms(), wall_ms);
  Pass(kGraceMs);
  while (shard().deleted().HasDue(now_ms, kGraceMs, 0)) Expire();
  EXPECT_EQ(shard().deleted().states().size(), 1u);
}

TEST_F(UndoTest, ACopyOntoItselfKeepsTheFirstModificationTime) {
  Keep("b/k");
  const uint64_t created_ms = wall_ms;
  for (int i = 0; i < 2; ++i) {
    mlog::Command touch = Next();
    touch.mutable_update_metadata()->set_key("b/k");
    touch.mutable_update_metadata()->set_modified_unix_ms(wall_ms += 1000);
    ASSERT_THAT(Log(touch), Succeeded());
  }
  v1::ObjectInfo info;
  FillVersionInfo(**machine.FindObject("b/k"), info);
  EXPECT_EQ(info.first_modified_unix_ms(), created_ms);
}

TEST_F(UndoTest, AnOldLogWithoutItsOptionsKeepsNothing) {
  Store("abc");
  Remove();
  EXPECT_TRUE(shard().deleted().states().empty());
}

TEST_F(UndoTest, AnImageThatLacksOrAltersARecordIsRefused) {
  mlog::Command rules = Rules();
  rules.mutable_set_bucket_rules()->mutable_replication()->add_targets()->set_id(7);
  Log(rules);
  Keep("b/k");
  Drop("b/k");
  const std::string image = machine.TakeImage("shard-00000");
  int changed = 0;
  for (int victim = 0; victim < 2 * 12; ++victim) {
    ImageReader reader(image);
    ImageWriter writer;
    mlog::ImageRecord record;
    bool is_changed = false;
    for (int index = 0; *reader.Next(record); ++index) {
      const bool is_new =
          record.has_auxiliary() || record.has_undo_state() || record.has_target_state();
      if (index == victim / 2 && is_new) {
        is_changed = true;
        if (victim % 2 == 0 || !record.has_auxiliary()) continue;
        record.mutable_auxiliary()->set_value("\xff");
      }
      writer.Append(record);
    }
    EXPECT_EQ(Shard::Import(ShardId(0), 1, writer.Finish()).ok(), !is_changed) << victim;
    changed += is_changed ? 1 : 0;
  }
  EXPECT_EQ(changed, 12);
}

TEST_F(UndoTest, TheRecordMatchesTheDocumentedExample) {
  Keep("b/k");
  Drop("b/k");
  const std::string image = machine.TakeImage("shard-00000");
  ImageReader reader(image);
  mlog::ImageRecord record;
  while (*reader.Next(record) && !record.has_auxiliary()) {
  }
  EXPECT_EQ(testing::HexDump(record.SerializeAsString()),
            testing::HexExample("services/master/FORMATS.md", "deleted"));
}

}  // namespace
}  // namespace ballast::master
