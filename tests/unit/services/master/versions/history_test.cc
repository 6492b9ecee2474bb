// SPDX-License-Identifier: Apache-2.0
#include "common/types/metadata_checksum.h"
#include "services/master/maintenance/repair/default_replicas_planner.h"
#include "services/master/metadata/events/pending_keys.h"
#include "services/master/metadata/objects/version_commands.h"
#include "services/master/metadata/shard/image_records.h"
#include "services/master/metadata/shard/shard_rebase.h"
#include "tests/support/message_text.h"
#include "tests/support/version_model.h"
#include "tests/unit/services/master/versions/version_fixture.h"

namespace ballast::master {
namespace {

using HistoryTest = VersionFixture;

TEST_F(HistoryTest, EarlierObjectsBecomeNullVersions) {
  Store("a");
  Store("b");
  Enable();
  const uint64_t c = Store("c");
  const mlog::Result marker = Remove();
  EXPECT_EQ(History(), "x* c b0");
  EXPECT_EQ(DetailOf(machine.FindObject("b/k").status())->delete_marker_id(), marker.version_id());
  EXPECT_EQ((*machine.FindVersion("b/k", 0))->inline_data(), "b");
  EXPECT_FALSE(machine.FindVersion("b/k", c - 1).ok()) << "the null version's generation is no id";
  EXPECT_TRUE(Remove(marker.version_id()).delete_marker());
  EXPECT_THAT(Remove(c), Succeeded());
  EXPECT_EQ(History(), "b0*");
  EXPECT_THAT(Remove(c), RefusedFor(v1::REASON_OBJECT_NOT_FOUND));
}

TEST_F(HistoryTest, UniqueIdsFollowEarlierOnesAndSurviveAnImage) {
  Enable();
  const uint64_t old_id = Store("a");
  uint64_t previous = UINT32_MAX;
  for (const char* value : {"b", "c"}) {
    mlog::Command command = StoreCommand(value);
    CompleteVersionOptions(command);
    const uint64_t id = Apply(command).version_id();
    EXPECT_GT(id, previous);
    previous = id;
    Reload();
  }
  EXPECT_EQ(History(), "c* b a");
  EXPECT_EQ((*machine.FindVersion("b/k", old_id))->inline_data(), "a");
}

TEST_F(HistoryTest, SuspendedDeletesLeaveOneNullMarker) {
  Store("a");
  Enable();
  Store("b");
  Suspend();
  for (int i = 0; i < 3; ++i) ASSERT_THAT(Remove(), Succeeded());
  EXPECT_EQ(History(), "x0* b");
}

TEST_F(HistoryTest, ACompletedUploadReplacesTheNullMarker) {
  Suspend();
  Remove();
  mlog::Command begin = Next();
  begin.mutable_begin_upload()->set_key("b/k");
  begin.mutable_begin_upload()->set_wanted_replicas(1);
  begin.mutable_begin_upload()->set_required_replicas(1);
  ASSERT_THAT(Apply(CommitCommand("b/k", Apply(begin).draft_id(), {})), Succeeded());
  EXPECT_EQ(History(), "chunks0*");
}

TEST_F(HistoryTest, AConditionOnTheNewestEntryTellsMarkersAndNoEntryApart) {
  const auto after = [this](std::optional<uint64_t> newest, mlog::Command command) {
    v1::NewVersion version;
    newest.has_value() ? version.set_if_newest_id(*newest) : version.set_if_no_entry(true);
    CopyNewVersion(version, command);
    return Apply(command);
  };
  const auto refused = RefusedFor(v1::REASON_GENERATION_MISMATCH);
  Enable();
  EXPECT_THAT(after(0, StoreCommand("a")), refused);
  const uint64_t first = after({}, RemoveCommand({})).version_id();
  EXPECT_THAT(after({}, RemoveCommand({})), refused);
  const uint64_t second = after(first, RemoveCommand({})).version_id();
  EXPECT_THAT(after(first, RemoveCommand({})), refused);
  EXPECT_THAT(after(first, StoreCommand("a")), refused);
  EXPECT_THAT(after(second, StoreCommand("b")), Succeeded());
  EXPECT_EQ(History(), "b* x x");
}

TEST_F(HistoryTest, AConditionOnTheMetadataHolds) {
  const auto replace = [this](const MetadataList& expected) {
    v1::NewVersion version;
    version.set_if_metadata_checksum(MetadataChecksum(expected));
    mlog::Command command = StoreCommand("b");
    mlog::Metadata& entry = *command.mutable_put_inline()->add_metadata();
    entry.set_name("acl");
    entry.set_value("private");
    CopyNewVersion(version, command);
    return Apply(command);
  };
  Store("a");
  EXPECT_THAT(replace({}), Succeeded());
  EXPECT_THAT(replace({{"acl", "public"}}), RefusedFor(v1::REASON_GENERATION_MISMATCH));
  EXPECT_THAT(replace({{"acl", "private"}}), Succeeded());
}

TEST_F(HistoryTest, AFailedPutLeavesTheMarkerInPlace) {
  Enable();
  Store("a");
  Suspend();
  Remove();
  mlog::Command put = StoreCommand("b");
  put.mutable_put_inline()->set_if_generation_match(1);
  EXPECT_THAT(Apply(put), RefusedFor(v1::REASON_GENERATION_MISMATCH));
  EXPECT_EQ(History(), "x0* a");
  put = StoreCommand("c");
  put.mutable_put_inline()->set_if_generation_match(0);
  EXPECT_THAT(Apply(put), Succeeded()) << "a marker counts as no object";
}

TEST_F(HistoryTest, ChunksOfANoncurrentVersionStayUntilItIsDeleted) {
  Enable();
  const uint64_t old = PutChunks("b/k", {10, 20}).version_id();
  PutChunks("b/k", {5});
  Delete("b/k");
  Reload();
  mlog::Command collect;
  collect.mutable_remove_doomed()->set_handles_max(100);
  now_ms += 2 * kGraceMs;
  Apply(collect);
  EXPECT_EQ(machine.FindChunks("b/k", Generation(old), {}, 10)->size(), 2u);
  Remove(old);
  Apply(collect);
  EXPECT_TRUE(IsProvableGarbage(Handle(1)));
  EXPECT_TRUE(IsReferenced(Handle(3)));
}

TEST_F(HistoryTest, VersionsOutliveTheRulesOfTheirBucket) {
  Enable();
  Store("a");
  Apply(RulesCommand(mlog::VERSIONING_UNSPECIFIED));
  Delete("b/k");
  Store("b");
  EXPECT_EQ(History(), "b0* a");
}

TEST_F(HistoryTest, LateRulesChangeNothing) {
  const mlog::Command late = RulesCommand(mlog::VERSIONING_UNSPECIFIED);
  Enable();
  EXPECT_THAT(Apply(late), Succeeded());
  EXPECT_NE(Store("a"), 0u);
  EXPECT_EQ(Store("a", "bb/k"), 0u);
  EXPECT_THAT(Apply(RulesCommand(mlog::VERSIONING_SUSPENDED, true)),
              RefusedFor(v1::REASON_INVALID_ARGUMENT));
  mlog::Command reserved = RulesCommand(mlog::VERSIONING_ENABLED);
  reserved.mutable_set_bucket_rules()->set_bucket(".ballast");
  EXPECT_THAT(Apply(reserved), RefusedFor(v1::REASON_INVALID_ARGUMENT));
}

TEST_F(HistoryTest, OnlyTagsAndAclsChangeWithinAVersion) {
  Enable();
  const uint64_t old = Store("a");
  const uint64_t modified = wall_ms;
  Store("b");
  const auto update = [&](const std::string& name) {
    mlog::Command command = Next();
    command.mutable_version()->set_version_id(old);
    command.mutable_update_metadata()->set_key("b/k");
    command.mutable_update_metadata()->add_metadata()->set_name(name);
    return Apply(command);
  };
  EXPECT_THAT(update("x-amz-tagging"), Succeeded());
  EXPECT_THAT(update("content-type"), RefusedFor(v1::REASON_VERSION_IMMUTABLE));
  EXPECT_EQ(History(), "b* a");
  EXPECT_EQ((*machine.FindVersion("b/k", old))->metadata(), (MetadataList{{"x-amz-tagging", ""}}));
  EXPECT_EQ((*machine.FindVersion("b/k", old))->modified_unix_ms(), modified);
}

TEST_F(HistoryTest, OnlyAnImportedHistoryAgesThePreviousVersion) {
  Enable();
  uint64_t newest = Store("written here");
  // Returns since when the version before the new one is noncurrent.
  const auto backdate = [&](uint64_t unix_ms, mlog::Backdating backdating) {
    mlog::Command command = StoreCommand("imported");
    command.mutable_version()->set_modified_unix_ms(unix_ms);
    command.mutable_version()->set_backdating(backdating);
    const uint64_t previous = std::exchange(newest, Apply(command).version_id());
    EXPECT_EQ((*machine.FindVersion("b/k", newest))->modified_unix_ms(), unix_ms);
    const uint64_t since = (*machine.FindVersion("b/k", previous))->noncurrent_unix_ms();
    return since == wall_ms ? "now" : absl::StrCat(since);
  };
  const uint64_t written = wall_ms;
  wall_ms += 1000;
  EXPECT_EQ(backdate(written + 1, mlog::BACKDATING_HISTORY), "now");
  EXPECT_EQ(backdate(1000, mlog::BACKDATING_HISTORY), "now");
  EXPECT_EQ(backdate(2000, mlog::BACKDATING_ENTRY), "now");
  EXPECT_EQ(backdate(3000, mlog::BACKDATING_HISTORY), "3000");
  EXPECT_EQ(backdate(9'000'000, mlog::BACKDATING_HISTORY), "now");
  EXPECT_EQ(backdate(500, mlog::BACKDATING_UNSPECIFIED), "500");  // as earlier levels logged it
}

TEST_F(HistoryTest, AnExpiryIsCheckedAgainWhenItIsApplied) {
  Store("a");
  Enable();
  const uint64_t b = Store("b");
  const uint64_t since = wall_ms;
  const uint64_t marker = Remove().version_id();
  const auto expire = [&](uint64_t id, const auto& condition) {
    mlog::Command command = RemoveCommand(id);
    condition(*command.mutable_version());
    return Apply(command);
  };
  const auto mismatch = RefusedFor(v1::REASON_GENERATION_MISMATCH);
  EXPECT_THAT(expire(marker, [](auto& c) { c.set_if_sole_entry(true); }), mismatch);
  EXPECT_THAT(expire(0, [](auto& c) { c.set_if_newer_noncurrent_min(2); }), mismatch);
  EXPECT_THAT(expire(b, [](auto& c) { c.set_if_newer_noncurrent_min(1); }), mismatch);
  EXPECT_THAT(expire(b, [&](auto& c) { c.set_if_noncurrent_unix_ms(since); }), mismatch);
  EXPECT_THAT(expire(b, [](auto& c) { c.add_if_metadata()->set_name("x-amz-tagging"); }), mismatch);
  EXPECT_THAT(expire(0,
                     [&](auto& c) {
                       c.set_if_newer_noncurrent_min(1);
                       c.set_if_noncurrent_unix_ms(since);
                     }),
              Succeeded());
  Remove(b);
  EXPECT_THAT(expire(marker, [](auto& c) { c.set_if_sole_entry(true); }), Succeeded());
  EXPECT_EQ(History(), "");
}

TEST_F(HistoryTest, NoncurrentVersionsFollowTheDefaultReplicas) {
  Enable();
  for (int i = 0; i < 3; ++i) PutChunks("b/k", {10});
  v1::Registry registry;
  registry.mutable_settings()->set_default_replicas(4);
  DefaultReplicasPlanner planner;
  int commands = 0;
  while (const auto command = planner.Plan(machine, registry, 1)) {
    ASSERT_THAT(Apply(*command), Succeeded());
    ASSERT_LT(++commands, 10);
  }
  for (uint64_t chunk = 1; chunk <= 3; ++chunk)
    EXPECT_EQ(StoredChunk(machine, Handle(chunk))->wanted_replicas(), 4u);
}

TEST_F(HistoryTest, ARestoreThatDropsAnObjectDoesNotExposeAnOlderVersion) {
  Enable();
  const uint64_t lost = PutChunks("b/k", {10}).version_id();
  Store("a");
  PutChunks("b/k", {10});
  const auto image = RebaseShard(
      machine.TakeImage("shard-00000"), {},
      [&](const std::string& name) { return name == "b/k" || name == VersionLabel("b/k", lost); });
  ASSERT_OK(image);
  ASSERT_OK(machine.RestoreImage("shard-00000", *image));
  session = 0;
  Store("b");
  EXPECT_EQ(History(), "b* x a");
}

// A store below feature level 9 has no notes, and its masters would not know them.
TEST_F(HistoryTest, TheMarkerOfARestoreHasNotesOnlyIfTheDroppedObjectHad) {
  Enable();
  for (const std::string key : {"b/plain", "b/noted"}) {
    PutChunks(key, {10});
    PutChunks(key, {10});
  }
  const std::string before = machine.TakeImage("shard-00000");
  ImageReader reader(before);
  ImageWriter writer;
  mlog::EntryNotes notes;
  notes.add_receipts()->set_target(7);
  for (mlog::ImageRecord record; *reader.Next(record); writer.Append(record)) {
    if (record.object().key() == "b/noted")
      record.mutable_object()->set_notes(notes.SerializeAsString());
  }
  const auto image = RebaseShard(writer.Finish(), {}, [](const std::string& name) {
    return name == "b/plain" || name == "b/noted";
  });
  ASSERT_OK(image);
  ASSERT_OK(machine.RestoreImage("shard-00000", *image));
  EXPECT_EQ(History(), "x* chunks x* chunks");
  EXPECT_TRUE(shard().FindEntry("b/plain", std::nullopt)->notes().empty());
  EXPECT_TRUE(NotesOf(*shard().FindEntry("b/noted", std::nullopt)).never_sent());
}

TEST_F(HistoryTest, UsageCountsVersionsAndParts) {
  Enable();
  Store("aa");
  Store("bbb");
  Remove({}, "b/gone");
  Store("other", "bb/k");
  mlog::Command command = Next();
  command.mutable_begin_upload()->set_key("b/big");
  command.mutable_begin_upload()->set_wanted_replicas(1);
  command.mutable_begin_upload()->set_required_replicas(1);
  const uint64_t upload = Apply(command).draft_id();
  for (const uint32_t bytes : {100, 70}) {  // the second replaces the first
    command = Next();
    auto& begin = *command.mutable_begin_write();
    begin.set_key("b/big");
    begin.set_wanted_replicas(1);
    begin.set_required_replicas(1);
    begin.set_chunk_count(1);
    begin.set_upload_id(upload);
    begin.set_part_number(1);
    const mlog::Result part = Apply(command);
    Seal(part.draft_id(), {{part.allocated().first_sequence(), 0, bytes, 7}});
    command = Next();
    auto& finish = *command.mutable_finish_part();
    finish.set_draft_id(part.draft_id());
    finish.set_size_bytes(bytes);
    finish.set_crc32c(7);
    finish.set_chunk_count(1);
    ASSERT_THAT(Apply(command), Succeeded());
  }
  for (int round = 0; round < 2; ++round, Reload()) {
    EXPECT_EQ(
        testing::MessageText(UsageOf(machine, {"b"})[0]),
        "objects: 1 object_bytes: 3 noncurrent_versions: 1 noncurrent_bytes: 2 delete_markers: 1 "
        "uploads: 1 upload_bytes: 70");
  }
}

TEST_F(HistoryTest, RandomCommandsMatchTheModelAcrossImages) {
  Rng rng(14);
  testing::VersionModel model;
  for (int i = 0; i < 3000; ++i) {
    now_ms += rng.Below(100);
    mlog::Command command = model.Next(rng, absl::StrCat("b/", rng.Below(3)), now_ms);
    command.MergeFrom(Next());
    ASSERT_EQ(model.Check(command, Apply(command), now_ms), "") << "step " << i;
    if (i % 50 == 0) Reload();
    if (i % 10 == 0) {
      ASSERT_EQ(model.Compare(shard()), "") << "step " << i;
    }
  }
  EXPECT_GT(model.refusals(), 20u);
  EXPECT_GT(model.expiries(), 20u);
}

}  // namespace
}  // namespace ballast::master
