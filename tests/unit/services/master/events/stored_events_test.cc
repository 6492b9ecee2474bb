// SPDX-License-Identifier: Apache-2.0
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "common/base/byte_units.h"
#include "common/types/objects/events.h"
#include "services/master/leader/history/history_loop.h"
#include "services/master/leader/migration_loop.h"
#include "services/master/leader/objects/event_delivery.h"
#include "services/master/metadata/events/event_calls.h"
#include "services/master/metadata/shard/image_records.h"
#include "services/master/metadata/shard/shard_rebase.h"
#include "tests/support/hex_example.h"
#include "tests/unit/services/master/leader/control_fixture.h"
#include "tests/unit/services/master/versions/version_fixture.h"

namespace ballast::master {
namespace {

using Events = std::vector<v1::Event>;
constexpr auto kFreshLane = v1::FetchEventsRequest::LANE_FRESH;
constexpr auto kRetryLane = v1::FetchEventsRequest::LANE_RETRIES;

v1::FetchEventsRequest FetchOf(v1::FetchEventsRequest::Lane lane, uint64_t caller = 0) {
  v1::FetchEventsRequest request;
  request.set_target("t");
  request.set_lane(lane);
  request.set_caller(caller);
  return request;
}

// Target "t" gets the puts of bucket "b", and "u" those of "b/u".
mlog::Command TwoTargets(uint32_t shard) {
  mlog::Command command;
  command.set_shard(shard);
  mlog::BucketRules& rules = *command.mutable_set_bucket_rules();
  rules.set_bucket("b");
  rules.set_revision(1);
  for (const std::string target : {"t", "u"}) {
    mlog::Subscription& one = *rules.mutable_notifications()->add_subscriptions();
    one.set_target(target);
    one.set_types(EventBit(mlog::EVENT_TYPE_PUT));
    if (target == "u") one.set_prefix("u");
  }
  return command;
}

v1::AcknowledgeEventsRequest DiscardAll() {
  v1::AcknowledgeEventsRequest request;
  request.set_target("t");
  request.set_discard_all(true);
  return request;
}

class StoredEventsTest : public VersionFixture {
 protected:
  void SetUp() override { ASSERT_THAT(Apply(TwoTargets(0)), Succeeded()); }

  void Write(const std::string& key, int times = 1) {
    for (int i = 0; i < times; ++i) {
      mlog::Command command = StoreCommand("abc", key);
      command.mutable_event_storage();
      ASSERT_THAT(Apply(command), Succeeded());
    }
  }
  Events Fetch(v1::FetchEventsRequest::Lane lane) {
    v1::FetchEventsResponse response;
    ReadEvents(machine, FetchOf(lane), now_ms, response);
    return {response.events().begin(), response.events().end()};
  }
  void Send(const v1::AcknowledgeEventsRequest& request) {
    ASSERT_OK(CheckAcknowledgement(request));
    for (const mlog::Command& command : PlanAcknowledgement(machine, request)) Apply(command);
  }
  void Report(const Events& delivered, const Events& failed = {}) {
    v1::AcknowledgeEventsRequest request;
    request.set_target("t");
    for (const v1::Event& event : delivered) request.add_events()->set_sequence(event.sequence());
    for (const v1::Event& event : failed) request.add_failed()->set_sequence(event.sequence());
    Send(request);
  }
  void Maintain() {
    mlog::Command command;
    command.mutable_maintain_events();
    ASSERT_THAT(Apply(command), Succeeded());
  }
  // Delivers the fresh lane, checks the order of each key, and returns the number of events.
  size_t Drain() {
    std::map<std::string, uint64_t> last;
    size_t count = 0;
    for (Events events; !(events = Fetch(kFreshLane)).empty(); Report(events)) {
      for (const v1::Event& event : events) {
        EXPECT_LT(std::exchange(last[event.key()], event.sequence()), event.sequence());
      }
      count += events.size();
    }
    return count;
  }
  size_t Records() { return shard().auxiliary().records().size(); }
};

TEST_F(StoredEventsTest, AHotKeyOutgrowsTheOldLimitAndDelaysNoOtherKey) {
  Write("b/" + std::string(300, 'k'), 1100);
  Write("b/other");
  Reload();
  EXPECT_TRUE(shard().events().queues().empty());
  EXPECT_EQ(Fetch(kFreshLane).back().key(), "b/other");
  EXPECT_EQ(Drain(), 1101u);
  EXPECT_EQ(Records(), 0u);
  EXPECT_TRUE(shard().stored_events().states().empty());
}

TEST_F(StoredEventsTest, MoreRejectedEventsThanAFetchHoldsDelayOnlyTheirOwnKeys) {
  for (int i = 0; i < 1100; ++i) Write(absl::StrCat("b/", i));
  for (int i = 0; i < 2; ++i) Report({}, Fetch(kFreshLane));
  Write("b/0", 2);
  Write("b/good");
  Reload();
  EXPECT_EQ(Drain(), 1u);
  EXPECT_TRUE(Fetch(kRetryLane).empty());
  std::set<std::string> retried;
  now_ms += 250;
  for (int i = 0; i < 2; ++i) {
    const Events events = Fetch(kRetryLane);
    for (const v1::Event& event : events) EXPECT_TRUE(retried.insert(event.key()).second);
    Report({}, events);
  }
  EXPECT_EQ(retried.size(), 1100u);
  now_ms += 500;
  for (int i = 0; i < 2; ++i) Report(Fetch(kRetryLane));
  EXPECT_EQ(Drain(), 2u);
  EXPECT_EQ(Records(), 0u);
}

TEST_F(StoredEventsTest, ARetryKeepsItsDelayInAGroupWithAYoungerClock) {
  Write("b/k");
  now_ms += 86'400'000;
  Report({}, Fetch(kFreshLane));
  TestMachine to(1, /*owned=*/false, /*group=*/2);
  to.Configure({1});
  to.Configure({2});
  Configure({2});
  mlog::Command receive, install;
  const std::string image = machine.TakeImage("shard-00000");
  receive.mutable_receive_shard()->set_version(2);
  receive.mutable_receive_shard()->set_data(image);
  receive.mutable_receive_shard()->set_last(true);
  receive.mutable_receive_shard()->set_crc32c(ComputeCrc32c(image).value);
  install.mutable_install_shard()->set_version(2);
  install.mutable_install_shard()->set_digest(ComputeCrc32c(image).value);
  for (const mlog::Command& step : {receive, install}) ASSERT_THAT(to.Apply(step), Succeeded());
  for (const uint64_t delay_ms : {0, 250}) {
    v1::FetchEventsResponse response;
    ReadEvents(to.machine, FetchOf(kRetryLane), to.now_ms + delay_ms, response);
    EXPECT_EQ(response.events_size(), delay_ms == 0 ? 0 : 1);
  }
}

TEST_F(StoredEventsTest, AnEndpointWithoutLanesGetsFailingKeysAndMayAcknowledgeInAnyOrder) {
  Write("b/k", 3);
  Report({}, {Fetch(kFreshLane).at(0)});
  const Events all = Fetch(v1::FetchEventsRequest::LANE_UNSPECIFIED);
  ASSERT_EQ(all.size(), 3u);
  Report({all[1], all[1], all[0]}, {all[0]});
  EXPECT_EQ(Fetch(kFreshLane).at(0).sequence(), all[2].sequence());
}

TEST_F(StoredEventsTest, AnOldQueueIsDeliveredInOrderOnceItHasMigrated) {
  for (int i = 0; i < 300; ++i) Store("");
  Write("b/k", 5);
  Maintain();
  Reload();
  EXPECT_EQ(shard().events().Find("t")->events.size(), 300 - StoredEvents::kStepRecords);
  EXPECT_EQ(Drain(), 0u);
  Maintain();
  EXPECT_EQ(Drain(), 305u);
}

TEST_F(StoredEventsTest, ADiscardedQueueIsErasedInStepsBesideItsSuccessor) {
  Write("b/k", 400);
  const size_t records = Records();
  Send(DiscardAll());
  EXPECT_EQ(CountHeldEvents(machine), 0u);
  Maintain();
  EXPECT_EQ(Records(), records - StoredEvents::kStepRecords);
  Write("b/k");
  Reload();
  for (int i = 0; i < 3; ++i) Maintain();
  EXPECT_EQ(Drain(), 1u);
  EXPECT_EQ(Records(), 0u);
  EXPECT_TRUE(shard().stored_events().states().empty());
}

TEST_F(StoredEventsTest, ARestoreKeepsTheQueue) {
  PutChunks("other/k", {100});
  Remove({}, "other/k");
  Write("b/k", 2);
  const auto image =
      RebaseShard(machine.TakeImage("shard-00000"), {.now = absl::FromUnixSeconds(1'800'000'000)},
                  [](const std::string&) { return false; });
  ASSERT_OK(image.status());
  ASSERT_OK(machine.RestoreImage("shard-00000", *image));
  EXPECT_EQ(Drain(), 2u);
}

TEST_F(StoredEventsTest, AnImageThatLacksAnyRecordOfAQueueIsRefused) {
  Write("b/k");
  const std::string image = machine.TakeImage("shard-00000");
  for (size_t omitted = 0; omitted <= Records() + 1; ++omitted) {
    ImageReader reader(image);
    ImageWriter writer;
    size_t seen = 0;
    for (mlog::ImageRecord record; *reader.Next(record);) {
      const bool of_queue = record.has_auxiliary() || record.has_event_queue();
      if (!of_queue || ++seen != omitted) writer.Append(record);
    }
    EXPECT_EQ(Shard::Import(ShardId(0), 1, writer.Finish()).ok(), omitted == 0) << omitted;
  }
}

TEST_F(StoredEventsTest, TheRecordsMatchTheDocumentedExample) {
  Write("b/k");
  const std::string image = machine.TakeImage("shard-00000");
  ImageReader reader(image);
  std::string bytes;
  for (mlog::ImageRecord record; *reader.Next(record);) {
    if (record.has_auxiliary() || record.has_event_queue()) bytes += record.SerializeAsString();
  }
  EXPECT_EQ(testing::HexDump(bytes), testing::HexExample("services/master/FORMATS.md", "stored"));
}

class EventLimitTest : public ControlFixture {
 protected:
  void SetUp() override {
    for (uint32_t shard = 0; shard < kShards; ++shard)
      ASSERT_EQ(Run(TwoTargets(shard))->code(), 0u);
  }
  bool Write(const std::string& key) {
    mlog::Command command = Put(key, "");
    mlog::Metadata& entry = *command.mutable_put_inline()->add_metadata();
    entry.set_name("x-amz-meta-a");
    entry.set_value(std::string(7000, 'x'));
    scheduler_.RunFor(absl::Milliseconds(100));
    return Run(command)->code() == 0;
  }
  v1::GetEventBacklogResponse Backlog() {
    v1::GetEventBacklogResponse response;
    ReadEventBacklog(machine_, response, proposer_.event_limit_bytes());
    return response;
  }
};

TEST_F(EventLimitTest, TheLimitFollowsTheFreeSpace) {
  EXPECT_EQ(EventLimitBytes(GiB(100)), GiB(1));
  EXPECT_EQ(EventLimitBytes(MiB(400)), MiB(100));
  EXPECT_EQ(EventLimitBytes(0), MiB(4));
}

TEST_F(EventLimitTest, AFullQueueCountsWhatItDropsAndAffectsNeitherWritesNorOtherTargets) {
  log_.SetRoom({.growth = absl::OkStatus(), .free_bytes = MiB(16)});
  for (int i = 0; i < 700; ++i) ASSERT_TRUE(Write("b/hot"));
  ASSERT_TRUE(Write("b/u"));
  const v1::GetEventBacklogResponse full = Backlog();
  ASSERT_EQ(full.backlogs_size(), 2);
  ASSERT_EQ(full.losses_size(), 1);
  EXPECT_EQ(full.backlogs(0).used_percent(), 100u);
  EXPECT_EQ(full.backlogs(0).events() + full.losses(0).events(), 701u);
  log_.SetRoom({.growth = absl::OkStatus(), .free_bytes = MiB(32)});
  ASSERT_TRUE(Write("b/hot"));
  EXPECT_EQ(Backlog().backlogs(0).events(), full.backlogs(0).events() + 1);
  EXPECT_EQ(Backlog().losses(0).events(), full.losses(0).events());
}

TEST_F(EventLimitTest, TheLeaderMigratesOldQueuesAndRules) {
  mlog::Entry old;
  *old.add_commands() = Put("b/k", "");
  log_.Propose(old.SerializeAsString(), [](const auto&) {});
  ASSERT_TRUE(Write("b/k"));
  const Shard& shard = *machine_.FindShard(machine_.ShardOf("b/k"));
  ASSERT_FALSE(shard.events().queues().empty());
  ASSERT_TRUE(machine_.RepeatsRules());
  MigrationLoop loop(machine_, proposer_);
  executor_->Post([&loop] { loop.Tick(); });
  scheduler_.RunFor(absl::Seconds(1));
  EXPECT_TRUE(shard.events().queues().empty());
  EXPECT_EQ(CountHeldEvents(machine_), 2u);
  EXPECT_FALSE(machine_.RepeatsRules());
}

TEST_F(EventLimitTest, TheLeaderErasesADiscardedQueue) {
  HistoryLoop loop(*executor_, scheduler_, machine_, proposer_);
  executor_->Post([&loop] { loop.Start(); });
  const Shard& shard = *machine_.FindShard(machine_.ShardOf("b/k"));
  ASSERT_TRUE(Write("b/k"));
  ASSERT_GT(shard.auxiliary().records().size(), 0u);
  ASSERT_OK(Run(PlanAcknowledgement(machine_, DiscardAll()).at(0)).status());
  scheduler_.RunFor(absl::Seconds(2));
  EXPECT_EQ(shard.auxiliary().records().size(), 0u);
}

// "k:t" gets the puts of "c/in".
mlog::Command QualifiedTarget(ShardId shard, bool lossless) {
  mlog::Command command;
  command.set_shard(shard.value());
  mlog::BucketRules& rules = *command.mutable_set_bucket_rules();
  rules.set_bucket("c");
  rules.set_revision(1);
  mlog::Subscription& one = *rules.mutable_notifications()->add_subscriptions();
  one.set_target("k:t");
  one.set_types(EventBit(mlog::EVENT_TYPE_PUT));
  one.set_prefix("in");
  one.set_lossless(lossless);
  return command;
}

v1::AddEventsRequest ReadOf(const std::string& key, const std::string& entry, size_t bytes) {
  v1::AddEventsRequest request;
  request.set_target("r:k:t");
  v1::Event& event = *request.add_events();
  event.set_type(static_cast<v1::EventType>(16));
  event.set_key(key);
  event.add_metadata()->set_name(entry);
  event.mutable_metadata(0)->set_value(std::string(bytes, 'x'));
  return request;
}

TEST_F(EventLimitTest, AFullLosslessQueueRefusesOnlyItsChanges) {
  EXPECT_NE(Run(QualifiedTarget(ShardId(0), /*lossless=*/false))->code(), 0u);
  for (uint32_t shard = 0; shard < kShards; ++shard)
    ASSERT_EQ(Run(QualifiedTarget(ShardId(shard), /*lossless=*/true))->code(), 0u);
  log_.SetRoom({.growth = absl::OkStatus(), .free_bytes = MiB(16)});
  uint64_t written = 0;
  while (Write("c/in")) ASSERT_LT(++written, 700u);
  EXPECT_EQ(Run(Put("c/in2", ""))->reason(), uint32_t{v1::REASON_EVENT_QUEUE_FULL});
  EXPECT_TRUE(Write("c/out"));
  EXPECT_TRUE(Write("b/k"));
  const v1::GetEventBacklogResponse full = Backlog();
  EXPECT_EQ(full.backlogs(0).events(), written);
  EXPECT_EQ(full.losses_size(), 0);
  log_.SetRoom({.growth = absl::OkStatus(), .free_bytes = MiB(32)});
  EXPECT_TRUE(Write("c/in"));
}

TEST_F(EventLimitTest, AddedEventsHaveTheirOwnLimitAndRefuseNoWrite) {
  ASSERT_EQ(Run(QualifiedTarget(machine_.ShardOf("c/in"), /*lossless=*/true))->code(), 0u);
  log_.SetRoom({.growth = absl::OkStatus(), .free_bytes = MiB(16)});
  for (int i = 0; i < 700; ++i) {
    scheduler_.RunFor(absl::Milliseconds(100));
    ASSERT_OK(
        Run(PlanAddition(machine_, ReadOf("c/in", "x-amz-meta-a", 7000)).commands.at(0)).status());
  }
  ASSERT_EQ(Backlog().losses_size(), 1);
  EXPECT_EQ(Backlog().backlogs(0).events() + Backlog().losses(0).events(), 700u);
  EXPECT_TRUE(Write("c/in"));
}

TEST_F(StoredEventsTest, AnAddedEventHasTheDocumentedFormAndNoWrappedKey) {
  v1::AddEventsRequest request = ReadOf("b/k", "x-ballast-encryption", 50);
  ASSERT_OK(CheckAddition(request));
  ASSERT_THAT(Apply(PlanAddition(machine, request).commands.at(0)), Succeeded());
  Reload();
  const StoredEventQueue queue(shard().auxiliary(), *shard().stored_events().Find("r:k:t"));
  EXPECT_EQ(absl::BytesToHexString(queue.FindEvent(1).value().SerializeAsString()),
            "0a05723a6b3a74100118102a03622f6b"
            "5a190a14782d62616c6c6173742d656e6372797074696f6e1201316200");
  for (const char* target : {"t", "a:b:c:d", "a::b"}) {
    request.set_target(target);
    EXPECT_FALSE(CheckAddition(request).ok()) << target;
  }
  request.set_target("r:t");
  request.mutable_events(0)->set_type(v1::EVENT_TYPE_PUT);
  EXPECT_FALSE(CheckAddition(request).ok());
}

TEST(EventReservationsTest, AFetchWithoutALaneNeedsBoth) {
  EventReservations reservations;
  const SteadyTime now = SteadyTime::FromOrigin(absl::Seconds(1));
  EXPECT_TRUE(reservations.Reserve(FetchOf(kRetryLane, 1), now));
  EXPECT_FALSE(reservations.Reserve(FetchOf(v1::FetchEventsRequest::LANE_UNSPECIFIED, 2), now));
  EXPECT_TRUE(reservations.Reserve(FetchOf(kFreshLane, 3), now));
}

}  // namespace
}  // namespace ballast::master
