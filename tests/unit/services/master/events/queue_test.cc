// SPDX-License-Identifier: Apache-2.0
#include <string>
#include <vector>

#include "common/types/objects/events.h"
#include "services/master/leader/objects/event_delivery.h"
#include "services/master/leader/objects/object_reads.h"
#include "services/master/metadata/events/event_calls.h"
#include "services/master/metadata/shard/image_records.h"
#include "services/master/metadata/shard/shard_rebase.h"
#include "tests/support/hex_example.h"
#include "tests/unit/services/master/versions/version_fixture.h"

namespace ballast::master {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr uint32_t kAllEvents = 0x1fe;

// The commands of these tests are as in an old log, so their events stay in memory.
std::vector<v1::Event> Queued(const MasterMachine& machine, const std::string& target = "t") {
  std::vector<v1::Event> events;
  machine.ForEachShard([&](const Shard& shard) {
    const EventQueues::Queue* const queue = shard.events().Find(target);
    if (!shard.serving() || queue == nullptr) return;
    for (const auto& [sequence, bytes] : queue->events) {
      FillEvent(shard.id(), EventQueues::Parse(bytes), events.emplace_back());
    }
  });
  return events;
}

// "TYPE KEY" of each.
std::vector<std::string> Summary(const MasterMachine& machine, const std::string& target = "t") {
  std::vector<std::string> lines;
  for (const v1::Event& event : Queued(machine, target)) {
    lines.push_back(absl::StrCat(v1::EventType_Name(event.type()).substr(11), " ", event.key()));
  }
  return lines;
}

mlog::Subscription& AddSubscription(mlog::Command& rules, const std::string& target,
                                    uint32_t types = kAllEvents) {
  auto& one = *rules.mutable_set_bucket_rules()->mutable_notifications()->add_subscriptions();
  one.set_target(target);
  one.set_types(types);
  return one;
}

mlog::Command Acknowledgement(uint64_t sequence) {
  mlog::Command command;
  command.mutable_acknowledge_events()->set_target("t");
  command.mutable_acknowledge_events()->add_sequences(sequence);
  return command;
}

mlog::Command Because(mlog::EventType type, mlog::Command command) {
  command.mutable_event_origin()->set_type(type);
  return command;
}

class EventQueueTest : public VersionFixture {
 protected:
  mlog::Command Subscribe(mlog::Versioning versioning = mlog::VERSIONING_UNSPECIFIED) {
    mlog::Command command = RulesCommand(versioning);
    AddSubscription(command, "t");
    EXPECT_THAT(Apply(command), Succeeded());
    return command;
  }
};

TEST_F(EventQueueTest, EveryChangeQueuesItsTypeWithAHigherSequence) {
  Subscribe();
  Store("1");
  Apply(Because(mlog::EVENT_TYPE_POST, StoreCommand("2")));
  Apply(Because(mlog::EVENT_TYPE_DELETE, StoreCommand("not for a write")));
  EXPECT_FALSE(Remove().delete_marker()) << "subscriptions do not make a bucket versioned";
  Reload();
  Subscribe(mlog::VERSIONING_ENABLED);
  const uint64_t id = PutChunks("b/k", {100, 7}).version_id();
  Remove();
  Apply(Because(mlog::EVENT_TYPE_EXPIRY, RemoveCommand({})));
  Apply(Because(mlog::EVENT_TYPE_EXPIRY, RemoveCommand(id)));
  EXPECT_THAT(Summary(machine),
              ElementsAre("PUT b/k", "POST b/k", "PUT b/k", "DELETE b/k", "PUT b/k",
                          "DELETE_MARKER b/k", "EXPIRY_MARKER b/k", "EXPIRY b/k"));
  const std::vector<v1::Event> events = Queued(machine);
  ASSERT_EQ(events.size(), 8u);
  EXPECT_EQ(events[4].size_bytes(), 107u);
  EXPECT_EQ(events[4].version_id(), id);
  EXPECT_EQ(events[7].version_id(), id);
  for (size_t i = 1; i < events.size(); ++i) {
    EXPECT_GT(events[i].sequence(), events[i - 1].sequence());
  }
}

TEST_F(EventQueueTest, RefusedAndRepeatedCommandsQueueNothing) {
  Subscribe();
  const mlog::Command put = StoreCommand("1");
  ASSERT_THAT(Apply(put), Succeeded());
  ASSERT_THAT(Apply(put), Succeeded());
  mlog::Command conditional = StoreCommand("2");
  conditional.mutable_put_inline()->set_if_generation_match(0);
  EXPECT_THAT(Apply(conditional), RefusedFor(v1::REASON_GENERATION_MISMATCH));
  EXPECT_THAT(Remove({}, "b/missing"), RefusedFor(v1::REASON_OBJECT_NOT_FOUND));
  Store("1", "other/k");
  Store("1", "b");
  EXPECT_THAT(Summary(machine), ElementsAre("PUT b/k"));
}

TEST_F(EventQueueTest, FiltersSelectAndATargetGetsOneEvent) {
  mlog::Command rules = RulesCommand(mlog::VERSIONING_UNSPECIFIED);
  AddSubscription(rules, "t").set_prefix("in/");
  AddSubscription(rules, "t").set_suffix(".jpg");
  AddSubscription(rules, "u", EventBit(mlog::EVENT_TYPE_DELETE));
  ASSERT_THAT(Apply(rules), Succeeded());
  for (const char* key : {"b/in/a.jpg", "b/a.jpg", "b/in/a", "b/a", "b/x/in/"}) Store("", key);
  Remove({}, "b/a");
  EXPECT_THAT(Summary(machine), ElementsAre("PUT b/in/a.jpg", "PUT b/a.jpg", "PUT b/in/a"));
  EXPECT_THAT(Summary(machine, "u"), ElementsAre("DELETE b/a"));
}

TEST_F(EventQueueTest, OnlyListedMetadataIsKept) {
  Subscribe();
  mlog::Command put = StoreCommand("1");
  for (const char* name : {"etag", "x-amz-acl", "x-ballast-encryption", "x-amz-meta-a"}) {
    mlog::Metadata& entry = *put.mutable_put_inline()->add_metadata();
    entry.set_name(name);
    entry.set_value("value");
  }
  ASSERT_THAT(Apply(put), Succeeded());
  const v1::Event event = Queued(machine).at(0);
  std::vector<std::string> kept;
  for (const auto& entry : event.metadata()) kept.push_back(entry.name() + "=" + entry.value());
  EXPECT_THAT(kept, ElementsAre("etag=value", "x-ballast-encryption=1", "x-amz-meta-a=value"));
}

TEST_F(EventQueueTest, AnAcknowledgementRemovesOnlyItsEventHoweverOftenItComes) {
  Subscribe();
  for (const char* key : {"b/1", "b/2", "b/3"}) Store("", key);
  const mlog::Command second = Acknowledgement(Queued(machine).at(1).sequence());
  for (int i = 0; i < 2; ++i) EXPECT_THAT(Apply(second), Succeeded());
  EXPECT_THAT(Summary(machine), ElementsAre("PUT b/1", "PUT b/3"));
}

TEST_F(EventQueueTest, AFullQueueRefusesOnlyChangesThatNeedIt) {
  Subscribe();
  const std::string key = "b/" + std::string(1000, 'k');
  size_t stored = 0;
  while (Apply(StoreCommand("old", key)).code() == 0) ASSERT_LT(++stored, 300u);
  Reload();
  EXPECT_THAT(Apply(StoreCommand("new", key)), RefusedFor(v1::REASON_EVENT_QUEUE_FULL));
  EXPECT_THAT(Remove({}, key), RefusedFor(v1::REASON_EVENT_QUEUE_FULL));
  EXPECT_EQ(shard().objects().Find(key)->inline_data(), "old");
  v1::GetEventBacklogResponse backlog;
  ReadEventBacklog(machine, backlog, EventLimitBytes(0));
  ASSERT_EQ(backlog.backlogs_size(), 1);
  EXPECT_EQ(backlog.backlogs(0).events(), stored);
  Store("", "other/k");
  for (int i = 0; i < 2; ++i) Apply(Acknowledgement(Queued(machine).at(0).sequence()));
  Store("new", key);
}

TEST_F(EventQueueTest, TheNumberOfQueuesIsBounded) {
  mlog::Command rules = RulesCommand(mlog::VERSIONING_UNSPECIFIED);
  for (size_t i = 0; i <= EventQueues::kQueuesMax; ++i) AddSubscription(rules, absl::StrCat(i));
  ASSERT_THAT(Apply(rules), Succeeded());
  EXPECT_THAT(Apply(StoreCommand("")), RefusedFor(v1::REASON_EVENT_QUEUE_FULL));
  EXPECT_THAT(shard().events().queues(), IsEmpty());
}

TEST_F(EventQueueTest, LateRulesDoNotBringBackASubscription) {
  const mlog::Command late = Subscribe();
  mlog::Command none = RulesCommand(mlog::VERSIONING_UNSPECIFIED);
  none.mutable_set_bucket_rules()->mutable_notifications();
  ASSERT_THAT(Apply(none), Succeeded());
  Reload();
  Apply(late);
  Store("");
  EXPECT_THAT(Summary(machine), IsEmpty());
}

TEST_F(EventQueueTest, InvalidSubscriptionsAreRefused) {
  for (const auto& [target, types] :
       {std::pair("", 2u), {"a b", 2u}, {"t", 0u}, {"t", 1u}, {"t", 0x200u}}) {
    mlog::Command rules = RulesCommand(mlog::VERSIONING_UNSPECIFIED);
    AddSubscription(rules, target, types);
    EXPECT_THAT(Apply(rules), RefusedFor(v1::REASON_INVALID_ARGUMENT)) << target << types;
  }
}

TEST_F(EventQueueTest, TheQueueMigratesWithWhatChangesMeanwhile) {
  Subscribe();
  Store("", "b/1");
  Store("", "b/2");
  TestMachine to(1, /*owned=*/false, /*group=*/2);
  to.Configure({1});
  to.Configure({2});
  Configure({2});
  mlog::Command receive, replay, install;
  const std::string image = machine.TakeImage("shard-00000");
  uint32_t digest = ComputeCrc32c(image).value;
  receive.mutable_receive_shard()->set_version(2);
  receive.mutable_receive_shard()->set_data(image);
  receive.mutable_receive_shard()->set_last(true);
  receive.mutable_receive_shard()->set_crc32c(digest);
  replay.mutable_replay_commands()->set_version(2);
  for (const mlog::Command& command :
       {StoreCommand("", "b/3"), Acknowledgement(Queued(machine).at(0).sequence())}) {
    ASSERT_THAT(Apply(command), Succeeded());
    auto& applied = *replay.mutable_replay_commands()->add_applied();
    applied.set_now_ms(now_ms);
    applied.set_command(command.SerializeAsString());
    digest = Shard::ExtendDigest(digest, now_ms, applied.command());
  }
  install.mutable_install_shard()->set_version(2);
  install.mutable_install_shard()->set_replayed(2);
  install.mutable_install_shard()->set_digest(digest);
  for (const mlog::Command& step : {receive, replay, install}) {
    EXPECT_THAT(Summary(to.machine), IsEmpty());
    ASSERT_THAT(to.Apply(step), Succeeded());
  }
  ASSERT_THAT(to.Put("b/4", ""), Succeeded());
  ASSERT_THAT(Summary(to.machine), ElementsAre("PUT b/2", "PUT b/3", "PUT b/4"));
  EXPECT_EQ(Queued(to.machine)[1].sequence(), Queued(machine).at(1).sequence());
}

TEST_F(EventQueueTest, AFrozenShardIsLeftOutOfTheBacklogsShardsButItsEventsAreStillHeld) {
  Subscribe();
  Store("", "b/1");
  Store("", "b/2");
  Configure({2});
  EXPECT_EQ(ListedShards(machine), "");
  mlog::Command freeze;
  freeze.mutable_freeze_shard()->set_version(2);
  ASSERT_THAT(Apply(freeze), Succeeded());
  EXPECT_EQ(ListedShards(machine).find_first_not_of('\0'), std::string::npos);
  EXPECT_NE(ListedShards(machine), "");
  EXPECT_EQ(CountHeldEvents(machine), 2u);
}

TEST_F(EventQueueTest, ARestoreKeepsTheQueueAndSkipsLaterSequences) {
  Subscribe();
  PutChunks("b/k", {100});
  Remove();
  const std::string backup = machine.TakeImage("shard-00000");
  Store("lost");
  const uint64_t lost = Queued(machine).at(2).sequence();
  const auto image = RebaseShard(backup, {.now = absl::FromUnixSeconds(1'800'000'000)},
                                 [](const std::string&) { return false; });
  ASSERT_OK(image.status());
  ASSERT_OK(machine.RestoreImage("shard-00000", *image));
  session = 0;
  Store("", "b/later");
  ASSERT_THAT(Summary(machine), ElementsAre("PUT b/k", "DELETE b/k", "PUT b/later"));
  EXPECT_GT(Queued(machine)[2].sequence(), lost);
}

TEST_F(EventQueueTest, TheRecordMatchesTheDocumentedExample) {
  Subscribe();
  Store("abc");
  mlog::ImageRecord record;
  *record.mutable_event() = EventQueues::Parse(shard().events().Find("t")->events.at(2));
  EXPECT_EQ(testing::HexDump(record.SerializeAsString()),
            testing::HexExample("services/master/FORMATS.md", "event"));
}

TEST(EventQueuesTest, AnImageWithEventsOutOfOrderOrRangeIsRefused) {
  EventQueues queues;
  const auto import_event = [&queues](const char* target, uint64_t sequence) {
    mlog::QueuedEvent event;
    event.set_target(target);
    event.set_sequence(sequence);
    event.set_type(mlog::EVENT_TYPE_PUT);
    return queues.Import(event, /*last_sequence=*/9);
  };
  EXPECT_TRUE(import_event("b", 5));
  EXPECT_FALSE(import_event("b", 5));
  EXPECT_FALSE(import_event("a", 6));
  EXPECT_FALSE(import_event("b", 10));
  EXPECT_TRUE(import_event("c", 1));
}

TEST(EventReservationsTest, OneCallerHasATargetUntilItIsSilentOrDone) {
  EventReservations reservations;
  const auto at = [](int seconds) { return SteadyTime::FromOrigin(absl::Seconds(seconds)); };
  EXPECT_TRUE(reservations.Reserve("t", 1, at(0)));
  EXPECT_TRUE(reservations.Reserve("u", 2, at(0)));
  EXPECT_TRUE(reservations.Reserve("t", 1, at(10)));
  reservations.Release("t", 2);
  EXPECT_FALSE(reservations.Reserve("t", 2, at(29)));
  EXPECT_TRUE(reservations.Reserve("t", 2, at(30)));
  reservations.Release("t", 2);
  EXPECT_TRUE(reservations.Reserve("t", 1, at(30)));
}

}  // namespace
}  // namespace ballast::master
