// SPDX-License-Identifier: Apache-2.0
#include "common/types/objects/write_fence.h"

#include "absl/strings/escaping.h"
#include "services/master/metadata/objects/version_commands.h"
#include "tests/unit/services/master/versions/version_fixture.h"

namespace ballast::master {
namespace {

class WriteFenceTest : public VersionFixture {
 protected:
  mlog::Command FenceCommand(v1::WriteFence::State state) {
    mlog::Command command;
    mlog::BucketRules& rules = *command.mutable_set_bucket_rules();
    rules.set_bucket(kWriteFenceRules);
    rules.set_revision(++revision);
    rules.mutable_fence()->set_state(state);
    return command;
  }
  static mlog::WriteFence& FenceIn(mlog::Command& command) {
    return *command.mutable_set_bucket_rules()->mutable_fence();
  }
  void SetFence(v1::WriteFence::State state) {
    ASSERT_THAT(Apply(FenceCommand(state)), Succeeded());
  }
  bool Passes(v1::Writer writer, absl::string_view key) {
    mlog::Command command = StoreCommand("value", key);
    command.mutable_request()->set_writer(writer);
    return Apply(command).code() == 0;
  }
};

TEST_F(WriteFenceTest, RefusesAWriteThatBeganEarlierButRepeatsAnEarlierResponse) {
  const mlog::Command acknowledged = StoreCommand("old");
  ASSERT_THAT(Apply(acknowledged), Succeeded());
  SetFence(v1::WriteFence::STATE_SWITCHING);
  EXPECT_THAT(Apply(acknowledged), Succeeded());
  SetFence(v1::WriteFence::STATE_UNSPECIFIED);
  const uint64_t draft = Begin("b/long", 0).draft_id();
  SetFence(v1::WriteFence::STATE_SWITCHING);
  Reload();
  EXPECT_THAT(Apply(CommitCommand("b/long", draft, {})), RefusedFor(v1::REASON_WRITES_PAUSED));
  EXPECT_EQ(History(), "old0*");
}

TEST_F(WriteFenceTest, RefusesUndoButNotExpiry) {
  Store("old");
  SetFence(v1::WriteFence::STATE_MOVED);
  mlog::Command undo = Next();
  undo.mutable_restore_deleted()->set_key("b/k");
  EXPECT_THAT(Apply(undo), RefusedFor(v1::REASON_STORE_MOVED));
  EXPECT_THAT(Remove(), RefusedFor(v1::REASON_STORE_MOVED));
  mlog::Command expiry = RemoveCommand(std::nullopt);
  expiry.mutable_event_origin()->set_type(mlog::EVENT_TYPE_EXPIRY);
  EXPECT_THAT(Apply(expiry), Succeeded());
}

TEST_F(WriteFenceTest, TheWriterDecides) {
  for (const auto state : {v1::WriteFence::STATE_SWITCHING, v1::WriteFence::STATE_MOVED}) {
    SetFence(state);
    for (const auto writer :
         {v1::WRITER_UNSPECIFIED, v1::WRITER_APPLICATION, v1::WRITER_ADMINISTRATOR})
      EXPECT_FALSE(Passes(writer, "no-bucket"));
    EXPECT_TRUE(Passes(v1::WRITER_STORE, "b/k"));
    EXPECT_TRUE(Passes(v1::WRITER_UNSPECIFIED, ".ballast/record"));
    EXPECT_FALSE(Passes(v1::WRITER_APPLICATION, ".ballast/record"));
    EXPECT_EQ(Passes(v1::WRITER_ADMINISTRATOR, ".ballast/record"),
              state == v1::WriteFence::STATE_MOVED);
  }
}

TEST_F(WriteFenceTest, SelectsBucketsWithTheirRecords) {
  for (const bool open : {false, true}) {
    mlog::Command command = FenceCommand(v1::WriteFence::STATE_MOVED);
    *(open ? FenceIn(command).add_open_buckets() : FenceIn(command).add_buckets()) = "b";
    ASSERT_THAT(Apply(command), Succeeded());
    for (const char* key : {"b/k", ".ballast/s3/buckets/b", ".ballast/s3/deleted_buckets/b"})
      EXPECT_EQ(Passes(v1::WRITER_APPLICATION, key), open) << key;
    for (const char* key : {"b", "bb/k", ".ballast/s3/buckets/c", ".ballast/s3/users/b"})
      EXPECT_EQ(Passes(v1::WRITER_APPLICATION, key), !open) << key;
  }
}

TEST_F(WriteFenceTest, ADelayedOrInvalidFenceChangesNothing) {
  const mlog::Command delayed = FenceCommand(v1::WriteFence::STATE_SWITCHING);
  SetFence(v1::WriteFence::STATE_UNSPECIFIED);
  EXPECT_THAT(Apply(delayed), Succeeded());
  std::vector<mlog::Command> invalid(6, FenceCommand(v1::WriteFence::STATE_MOVED));
  invalid[0].mutable_set_bucket_rules()->set_bucket("b");
  invalid[1].mutable_set_bucket_rules()->set_versioning(mlog::VERSIONING_ENABLED);
  invalid[2].mutable_set_bucket_rules()->clear_fence();
  FenceIn(invalid[3]).set_state(3);
  FenceIn(invalid[4]).set_other_store("two\nlines");
  for (const char* name : {"b", "a"}) FenceIn(invalid[5]).add_buckets(name);
  for (const mlog::Command& command : invalid)
    EXPECT_THAT(Apply(command), RefusedFor(v1::REASON_INVALID_ARGUMENT));
  EXPECT_TRUE(Passes(v1::WRITER_APPLICATION, "b/k"));
}

TEST(WriteFenceFormatTest, IsFrozen) {
  v1::WriteFence fence;
  fence.set_state(v1::WriteFence::STATE_MOVED);
  fence.set_other_store("http://b");
  fence.add_open_buckets("tmp");
  EXPECT_EQ(absl::BytesToHexString(fence.SerializeAsString()),
            "08021208687474703a2f2f622203746d70");
}

}  // namespace
}  // namespace ballast::master
