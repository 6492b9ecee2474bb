// SPDX-License-Identifier: Apache-2.0
#include <string>
#include <utility>
#include <vector>

#include "common/base/rng.h"
#include "gtest/gtest.h"
#include "services/master/metadata/shard/image_records.h"
#include "tests/support/scaled.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/master/metadata/machine_fixture.h"
#include "tests/unit/services/master/metadata/random_entries.h"

// A shard goes from one machine to another, by the commands that their leaders log.

namespace ballast::master {
namespace {

using testing::HasReason;

mlog::Command InShard(uint32_t shard) {
  mlog::Command command;
  command.set_shard(shard);
  return command;
}

// What a shard holds, without how it stands here.
std::string Content(const TestMachine& m, uint32_t shard) {
  const std::string image = m.machine.TakeImage(ImageNameOfShard(ShardId(shard)));
  ImageReader reader(image);
  mlog::ImageRecord record;
  std::string content;
  while (*reader.Next(record)) {
    if (record.has_shard_header()) {
      const mlog::ShardHeader all = record.shard_header();
      mlog::ShardHeader& header = *record.mutable_shard_header();
      header.Clear();
      header.set_allocated_mark(all.allocated_mark());
      header.set_last_draft(all.last_draft());
      header.set_last_session(all.last_session());
      header.set_last_generation(all.last_generation());
      header.set_quarantined_below(all.quarantined_below());
    }
    content += record.SerializeAsString() + "|";
  }
  return content;
}

// The sender's side of a fetch, as ShardSender has it.
struct Fetch {
  explicit Fetch(TestMachine& from, uint32_t moved)
      : shard(moved),
        image(from.machine.TakeImage(ImageNameOfShard(ShardId(moved)))),
        digest(ComputeCrc32c(image).value) {
    from.machine.SetTap([this](ShardId id, uint64_t now_ms, const mlog::Command& command) {
      if (id.value() != shard) return;
      mlog::Command::ReplayCommands::Applied& applied = commands.emplace_back();
      applied.set_now_ms(now_ms);
      applied.set_command(command.SerializeAsString());
      digest = Shard::ExtendDigest(digest, now_ms, applied.command());
    });
  }
  mlog::Command Receive(uint64_t version, size_t offset, size_t bytes) const {
    mlog::Command command = InShard(shard);
    auto& op = *command.mutable_receive_shard();
    op.set_version(version);
    op.set_offset_bytes(offset);
    op.set_data(image.substr(offset, bytes));
    op.set_last(offset + bytes >= image.size());
    op.set_crc32c(ComputeCrc32c(image).value);
    return command;
  }
  mlog::Command Replay(uint64_t version) {
    mlog::Command command = InShard(shard);
    auto& op = *command.mutable_replay_commands();
    op.set_version(version);
    op.set_first(sent);
    for (; sent < commands.size(); ++sent) *op.add_applied() = commands[sent];
    return command;
  }
  mlog::Command Install(uint64_t version) const {
    mlog::Command command = InShard(shard);
    command.mutable_install_shard()->set_version(version);
    command.mutable_install_shard()->set_replayed(sent);
    command.mutable_install_shard()->set_digest(digest);
    return command;
  }
  const uint32_t shard;
  const std::string image;
  std::vector<mlog::Command::ReplayCommands::Applied> commands;
  size_t sent = 0;
  uint32_t digest;
};

mlog::Command Freeze(uint32_t shard, uint64_t version) {
  mlog::Command command = InShard(shard);
  command.mutable_freeze_shard()->set_version(version);
  return command;
}
mlog::Command Release(uint32_t shard, uint64_t version) {
  mlog::Command command = InShard(shard);
  command.mutable_release_shard()->set_version(version);
  return command;
}

TEST(ShardMovesTest, SharedRulesReachANewGroupWithTheChangesDuringEachMove) {
  TestMachine from(3);
  TestMachine to(3, /*owned=*/false, /*group=*/2);
  ASSERT_THAT(to.Configure({1, 1, 1}), Succeeded());
  const auto set = [&](const std::string& bucket, mlog::Versioning versioning) {
    mlog::Command command;
    command.mutable_set_group_rules()->set_bucket(bucket);
    command.mutable_set_group_rules()->set_revision(from.last_index + 1);
    command.mutable_set_group_rules()->set_versioning(versioning);
    return from.Apply(command).shards_size() + to.Apply(command).shards_size();
  };
  for (const char* bucket : {"kept", "old1", "old2"})
    EXPECT_EQ(set(bucket, mlog::VERSIONING_ENABLED), 3);
  ASSERT_THAT(from.Configure({1, 2, 2}), Succeeded());
  ASSERT_THAT(to.Configure({1, 2, 2}), Succeeded());
  for (const uint32_t shard : {1U, 2U}) {
    Fetch fetch(from, shard);
    EXPECT_EQ(set(absl::StrCat("new", shard), mlog::VERSIONING_ENABLED), 3);
    ASSERT_THAT(to.Apply(fetch.Receive(2, 0, fetch.image.size())), Succeeded());
    EXPECT_EQ(set(absl::StrCat("old", shard), mlog::VERSIONING_UNSPECIFIED), 3);
    ASSERT_THAT(from.Apply(Freeze(shard, 2)), Succeeded());
    from.machine.SetTap(nullptr);
    EXPECT_EQ(set("late", mlog::VERSIONING_ENABLED), 2);  // so the client repeats it
    ASSERT_THAT(to.Apply(fetch.Replay(2)), Succeeded());
    ASSERT_THAT(to.Apply(fetch.Install(2)), Succeeded());
    EXPECT_EQ(Content(to, shard), Content(from, shard));
    EXPECT_EQ(set("late", mlog::VERSIONING_ENABLED), 3);
    EXPECT_EQ(Content(to, shard), Content(from, 0));
  }
  EXPECT_EQ(to.shard(1).rules().size(), 4U);
  EXPECT_EQ(to.shard(1).FindRules("kept"), to.shard(2).FindRules("kept"));
}

TEST(ShardMovesTest, AShardArrivesAsItIsWhileItIsWrittenTo) {
  TestMachine from(1);
  TestMachine to(1, /*owned=*/false, /*group=*/2);
  ASSERT_THAT(to.Configure({1}), Succeeded());
  from.Put("a", "1");
  from.PutChunks("b", {100, 7});
  ASSERT_THAT(from.Configure({2}), Succeeded());
  ASSERT_THAT(to.Configure({2}), Succeeded());
  EXPECT_THAT(to.machine.Serving(ShardId(0)), HasReason(v1::REASON_WRONG_GROUP));
  EXPECT_EQ(DetailOf(to.machine.Serving(ShardId(0)).status())->serving_group(), 1u);

  Fetch fetch(from, 0);
  ASSERT_THAT(to.Apply(fetch.Receive(2, 0, 50)), Succeeded());
  const mlog::Command lost = from.PutCommand("a", "2");
  const mlog::Result answer = from.Apply(lost);
  EXPECT_THAT(answer, Succeeded()) << "served on its way";
  ASSERT_THAT(to.Apply(fetch.Receive(2, 50, 1 << 20)), Succeeded());
  EXPECT_THAT(to.Apply(fetch.Install(2)), RefusedFor(v1::REASON_FETCH_ENDED)) << "not all of it";
  ASSERT_THAT(from.Apply(Freeze(0, 2)), Succeeded());
  EXPECT_THAT(from.Put("a", "3"), RefusedFor(v1::REASON_WRONG_GROUP));
  EXPECT_THAT(from.machine.Serving(ShardId(0)), HasReason(v1::REASON_NOT_READY));
  ASSERT_THAT(to.Apply(fetch.Replay(2)), Succeeded());
  ASSERT_THAT(to.Apply(fetch.Install(2)), Succeeded());
  EXPECT_THAT(to.Apply(fetch.Install(2)), Succeeded()) << "said twice";

  EXPECT_EQ((*to.machine.FindObject("a"))->inline_data(), "2");
  EXPECT_EQ((*to.machine.FindObject("b"))->chunk_count(), 2u);
  EXPECT_EQ(to.shard().acquired_version(), ConfigVersion(2));
  EXPECT_EQ(to.Apply(lost).generation(), answer.generation()) << "once, whoever is asked again";
  EXPECT_EQ(Content(from, 0), Content(to, 0));

  ASSERT_THAT(from.Apply(Release(0, 2)), Succeeded());
  EXPECT_THAT(from.Apply(Release(0, 2)), Succeeded());
  EXPECT_EQ(from.machine.Count().objects, 0u);
  EXPECT_EQ(DetailOf(from.machine.Serving(ShardId(0)).status())->serving_group(), 2u);
  from.machine.SetTap(nullptr);
}

// Otherwise its offset would apply to the next group's time, and could take the clock below zero.
TEST(ShardMovesTest, TheLockClockContinuesAfterItsLastUseHasEnded) {
  TestMachine first(1);
  TestMachine second(1, /*owned=*/false, /*group=*/2);
  ASSERT_THAT(second.Configure({1}), Succeeded());
  const auto migrate = [](TestMachine& from, TestMachine& to, uint32_t group) {
    ASSERT_THAT(from.Configure({group}), Succeeded());
    ASSERT_THAT(to.Configure({group}), Succeeded());
    const uint64_t version = to.machine.config_version().value();
    const Fetch fetch(from, 0);
    ASSERT_THAT(to.Apply(fetch.Receive(version, 0, 1 << 20)), Succeeded());
    ASSERT_THAT(from.Apply(Freeze(0, version)), Succeeded());
    ASSERT_THAT(to.Apply(fetch.Install(version)), Succeeded());
    ASSERT_THAT(from.Apply(Release(0, version)), Succeeded());
    from.machine.SetTap(nullptr);
    mlog::Command finish = InShard(0);
    finish.mutable_finish_shard()->set_version(version);
    ASSERT_THAT(to.Apply(finish), Succeeded());
  };
  mlog::Command rules;
  rules.mutable_set_bucket_rules()->set_bucket("b");
  rules.mutable_set_bucket_rules()->set_revision(1);
  rules.mutable_set_bucket_rules()->mutable_undo()->set_window_ms(100);
  ASSERT_THAT(first.Apply(rules), Succeeded());
  first.Put("b/k", "1");
  mlog::Command replace = first.PutCommand("b/k", "2");
  replace.mutable_undo();
  ASSERT_THAT(first.Apply(replace), Succeeded());
  second.now_ms = 1'000'000;
  ASSERT_NO_FATAL_FAILURE(migrate(first, second, 2));
  EXPECT_EQ(second.shard().ClockAt(second.now_ms), first.now_ms);

  second.now_ms += 500;
  mlog::Command expire;
  expire.mutable_expire_deleted();
  ASSERT_THAT(second.Apply(expire), Succeeded());
  ASSERT_TRUE(second.shard().deleted().states().empty());
  ASSERT_NO_FATAL_FAILURE(migrate(second, first, 1));
  EXPECT_EQ(first.shard().ClockAt(first.now_ms), first.now_ms + 500);
}

// Its controller tells the one group that nobody owns the shard, and the other one who has it.
TEST(ShardMovesTest, AShardThatWasKeptForNobodyGoesToItsNextOwner) {
  TestMachine from(1);
  TestMachine to(1, /*owned=*/false, /*group=*/2);
  from.Put("a", "1");
  ASSERT_THAT(from.Configure({0}), Succeeded());
  ASSERT_THAT(from.Configure({2}), Succeeded());
  for (const uint32_t owner : {1, 1, 2}) ASSERT_THAT(to.Configure({owner}), Succeeded());
  EXPECT_EQ(from.shard().state(), mlog::SHARD_STATE_FROZEN) << "not served on its way either";
  EXPECT_EQ(from.shard().move().version, ConfigVersion(3));
  EXPECT_EQ(from.shard().move().peer, GroupId(2));

  Fetch fetch(from, 0);
  ASSERT_THAT(to.Apply(fetch.Receive(3, 0, 1 << 20)), Succeeded());
  ASSERT_THAT(to.Apply(fetch.Install(3)), Succeeded());
  ASSERT_THAT(from.Apply(Release(0, 3)), Succeeded());
  EXPECT_EQ((*to.machine.FindObject("a"))->inline_data(), "1");
  EXPECT_EQ(from.shard().state(), mlog::SHARD_STATE_NONE);
  from.machine.SetTap(nullptr);
}

TEST(ShardMovesTest, WhatWasNotHandedOverIsNotLetGo) {
  TestMachine from(1);
  from.Put("a", "1");
  EXPECT_THAT(from.Apply(Freeze(0, 1)), RefusedFor(v1::REASON_WRONG_GROUP));
  EXPECT_THAT(from.Apply(Release(0, 1)), Succeeded()) << "says nothing of this shard";
  ASSERT_THAT(from.Configure({2}), Succeeded());
  EXPECT_THAT(from.Apply(Release(0, 2)), RefusedFor(v1::REASON_WRONG_GROUP));
  EXPECT_TRUE(from.machine.FindObject("a").ok());
}

TEST(ShardMovesTest, ABadImageOrDigestInstallsNothing) {
  TestMachine from(1);
  TestMachine to(1, /*owned=*/false, /*group=*/2);
  from.Put("a", "1");
  ASSERT_THAT(to.Configure({1}), Succeeded());
  ASSERT_THAT(to.Configure({2}), Succeeded());
  ASSERT_THAT(from.Configure({2}), Succeeded());
  Fetch fetch(from, 0);
  mlog::Command damaged = fetch.Receive(2, 0, 1 << 20);
  (*damaged.mutable_receive_shard()->mutable_data())[60] ^= 1;
  EXPECT_THAT(to.Apply(damaged), RefusedFor(v1::REASON_CHECKSUM_MISMATCH));
  ASSERT_THAT(to.Apply(fetch.Receive(2, 0, 1 << 20)), Succeeded());
  from.Put("b", "1");
  EXPECT_THAT(to.Apply(fetch.Install(2)), RefusedFor(v1::REASON_FETCH_ENDED)) << "a command lacks";
  EXPECT_FALSE(to.shard().serving());
  from.machine.SetTap(nullptr);
}

// --- moves that are cancelled --------------------------------------------------------------------

mlog::Command Keep(uint64_t version) {
  mlog::Command command = InShard(0);
  command.mutable_keep_shard()->set_version(version);
  return command;
}

// Configuration 2 gives the shard of group 1 to group 2, and 3 cancels that.
class CancelledMoveTest : public ::testing::Test {
 protected:
  CancelledMoveTest() {
    from_.Put("a", "1");
    EXPECT_THAT(to_.Configure({1}), Succeeded());
    EXPECT_THAT(from_.Configure({2}), Succeeded());
    EXPECT_THAT(to_.Configure({2}), Succeeded());
  }
  ~CancelledMoveTest() override { from_.machine.SetTap(nullptr); }
  static mlog::Result Cancel(TestMachine& m) { return m.Configure({1}, {ShardId(0)}); }

  TestMachine from_{1};
  TestMachine to_{1, /*owned=*/false, /*group=*/2};
};

TEST_F(CancelledMoveTest, AShardThatIsNotFrozenIsOwnedAgainAtOnceAndNobodyCanInstallIt) {
  Fetch fetch(from_, 0);
  ASSERT_THAT(to_.Apply(fetch.Receive(2, 0, 1 << 20)), Succeeded());
  ASSERT_THAT(Cancel(from_), Succeeded());
  EXPECT_TRUE(from_.shard().owned());
  EXPECT_EQ(from_.shard().acquired_version(), ConfigVersion(3));
  EXPECT_THAT(from_.Put("a", "2"), Succeeded());
  EXPECT_THAT(from_.Apply(Freeze(0, 2)), RefusedFor(v1::REASON_WRONG_GROUP)) << "late";
  EXPECT_THAT(from_.Apply(Release(0, 2)), Succeeded()) << "late, and without effect";
  EXPECT_TRUE(from_.machine.FindObject("a").ok());
  ASSERT_THAT(Cancel(to_), Succeeded());
  EXPECT_THAT(to_.Apply(fetch.Install(2)), RefusedFor(v1::REASON_WRONG_GROUP));
  EXPECT_EQ(to_.shard().state(), mlog::SHARD_STATE_NONE);
}

TEST_F(CancelledMoveTest, AFrozenShardIsServedAgainWhenTheReceiverHasNothing) {
  const mlog::Command put = from_.PutCommand("a", "2");
  const mlog::Result answer = from_.Apply(put);
  ASSERT_THAT(from_.Apply(Freeze(0, 2)), Succeeded());
  EXPECT_THAT(from_.Apply(Keep(2)), RefusedFor(v1::REASON_WRONG_GROUP)) << "not cancelled";
  ASSERT_THAT(Cancel(from_), Succeeded());
  EXPECT_FALSE(from_.shard().serving()) << "the receiver may have it";
  const std::string image = from_.machine.TakeImage(ImageNameOfShard(ShardId(0)));
  ASSERT_OK(from_.machine.RestoreImage(ImageNameOfShard(ShardId(0)), image));
  EXPECT_THAT(from_.Apply(Keep(2)), RefusedFor(v1::REASON_WRONG_GROUP)) << "another cancel";
  ASSERT_THAT(from_.Apply(Keep(3)), Succeeded());
  EXPECT_THAT(from_.Apply(Keep(3)), Succeeded()) << "said again";
  EXPECT_TRUE(from_.shard().owned());
  EXPECT_EQ(from_.Apply(put).generation(), answer.generation()) << "once";
}

TEST_F(CancelledMoveTest, AShardThatWasInstalledBeforeMovesBackWithWhatWasWrittenThere) {
  Fetch fetch(from_, 0);
  ASSERT_THAT(to_.Apply(fetch.Receive(2, 0, 1 << 20)), Succeeded());
  ASSERT_THAT(from_.Apply(Freeze(0, 2)), Succeeded());
  ASSERT_THAT(to_.Apply(fetch.Install(2)), Succeeded());
  EXPECT_THAT(to_.Put("b", "new"), Succeeded());
  ASSERT_THAT(Cancel(from_), Succeeded());
  ASSERT_THAT(Cancel(to_), Succeeded());
  EXPECT_TRUE(to_.shard().serving());

  Fetch back(to_, 0);
  mlog::Command damaged = back.Receive(3, 0, 1 << 20);
  (*damaged.mutable_receive_shard()->mutable_data())[60] ^= 1;
  EXPECT_THAT(from_.Apply(damaged), RefusedFor(v1::REASON_CHECKSUM_MISMATCH));
  EXPECT_EQ(from_.shard().objects().size(), 1u) << "nobody has proved yet that it is elsewhere";
  ASSERT_THAT(from_.Apply(back.Receive(3, 0, 1 << 20)), Succeeded());
  EXPECT_THAT(from_.Apply(Keep(3)), RefusedFor(v1::REASON_WRONG_GROUP)) << "what was kept is gone";
  ASSERT_THAT(to_.Apply(Freeze(0, 3)), Succeeded());
  ASSERT_THAT(from_.Apply(back.Install(3)), Succeeded());
  EXPECT_TRUE(from_.machine.FindObject("b").ok());
  to_.machine.SetTap(nullptr);
}

// Group times differ: what is left of a grace period, or of a session's life, travels.
TEST(ShardMovesTest, TimesAreShiftedToTheNewGroup) {
  TestMachine from(1);
  TestMachine to(1, /*owned=*/false, /*group=*/2);
  from.now_ms = 5'000'000;
  to.now_ms = 1'000;
  from.PutChunks("a", {100});
  from.Delete("a");  // due after the grace period
  ASSERT_THAT(to.Configure({1}), Succeeded());
  ASSERT_THAT(to.Configure({2}), Succeeded());
  ASSERT_THAT(from.Configure({2}), Succeeded());
  Fetch fetch(from, 0);
  ASSERT_THAT(to.Apply(fetch.Receive(2, 0, 1 << 20)), Succeeded());
  ASSERT_THAT(from.Apply(Freeze(0, 2)), Succeeded());
  ASSERT_THAT(to.Apply(fetch.Install(2)), Succeeded());
  EXPECT_EQ(to.shard().doomed().first_due_ms(), 1'000 + TestMachine::kGraceMs);
  from.machine.SetTap(nullptr);
}

// Random work on the sender all the while; the receiver restarts from images now and then.
TEST(ShardMovesTest, TheReceiverArrivesAtTheSameStateWhateverHappensMeanwhile) {
  for (uint64_t seed = 1; seed <= testing::Scaled(20, 60); ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    Rng rng(seed);
    TestMachine from(1);
    TestMachine to(1, /*owned=*/false, /*group=*/2);
    RandomEntries random(rng, from.machine, /*moves=*/true, /*skips=*/true);
    const auto work = [&](uint64_t entries) {
      for (; entries > 0; --entries) {
        mlog::Entry entry = random.Next();
        for (mlog::Command& command : *entry.mutable_commands()) {
          if (command.has_apply_configuration() || Shard::IsMove(command.op_case())) {
            command.Clear();
          }
        }
        from.now_ms = to.now_ms = std::max(from.now_ms, entry.stamp_ms());
        from.Apply(entry);
      }
    };
    ASSERT_THAT(to.Configure({1}), Succeeded());
    work(200);
    ASSERT_THAT(from.Configure({2}), Succeeded());
    ASSERT_THAT(to.Configure({2}), Succeeded());
    Fetch fetch(from, 0);
    for (size_t at = 0; at < fetch.image.size();) {
      const size_t bytes = rng.Between(1, 4000);
      ASSERT_THAT(to.Apply(fetch.Receive(2, at, bytes)), Succeeded());
      at += bytes;
      if (rng.OneIn(5)) {
        const std::string image = to.machine.TakeImage("shard-00000");
        ASSERT_OK(to.machine.RestoreImage("shard-00000", image));
        ASSERT_EQ(to.machine.TakeImage("shard-00000"), image);
      }
    }
    for (int round = 0; round < 5; ++round) {
      work(rng.Below(40));
      ASSERT_THAT(to.Apply(fetch.Replay(2)), Succeeded());
      const std::string image = to.machine.TakeImage("shard-00000");
      ASSERT_OK(to.machine.RestoreImage("shard-00000", image));
      ASSERT_EQ(to.machine.TakeImage("shard-00000"), image);
    }
    work(5);
    ASSERT_THAT(from.Apply(Freeze(0, 2)), Succeeded());
    work(5);  // refused, all of it
    ASSERT_THAT(to.Apply(fetch.Replay(2)), Succeeded());
    ASSERT_THAT(to.Apply(fetch.Install(2)), Succeeded());
    ASSERT_EQ(Content(from, 0), Content(to, 0));
    from.machine.SetTap(nullptr);
  }
}

}  // namespace
}  // namespace ballast::master
