// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/repair/copy_census.h"

#include "services/master/maintenance/balance/removal_check.h"
#include "tests/unit/services/master/redundancy/object_world.h"

namespace ballast::master {
namespace {

using ::testing::ElementsAre;

class CopyCensusTest : public ObjectWorld {
 protected:
  v1::CountCopiesResponse Census(std::set<ServerIndex> failed = {}) {
    CopyCensus census(failed);
    EXPECT_FALSE(census.Step(machine_, leader().fleet, 1000));
    CopyCensus summary(std::move(failed), /*summary=*/true);
    while (summary.Step(machine_, leader().fleet, 1)) {
    }
    EXPECT_EQ(summary.result().DebugString(), census.result().DebugString());
    return census.result();
  }
  void Report(const Servers& servers) {
    for (const uint32_t index : servers) server(index).Beat(kShards);
    sim_.RunFor(absl::Milliseconds(10));
  }
};

TEST_F(CopyCensusTest, AnObjectHasTheCopiesOfItsWeakestChunk) {
  PutObject(2, kDefault, {{1, 2}, {3}});
  PutObject(2, kDefault, {{1, 2}, {2, 3}});
  PutObject(1, kExplicit);
  DeleteObject(PutObject(2, kDefault));
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(0, 2, 1));
  EXPECT_EQ(Census().objects_below_wanted(), 1u);
  EXPECT_EQ(Census().shards_counted(), kShards);
}

TEST_F(CopyCensusTest, ADeletedObjectCountsWhileItCanBeRestored) {
  PutObject(2, kDefault, {{1, 2}});
  ASSERT_THAT(Apply(Prepare(KeyInBucket(), 2, kDefault, {{1, 2}, {3}})), Succeeded());
  DeleteIntoUndoWindow(KeyInBucket());
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(0, 1, 1));
  EXPECT_EQ(Census().objects_below_wanted(), 1u);
  EXPECT_EQ(Census().shards_counted(), kShards);
  EXPECT_EQ(Census({ServerIndex(3)}).objects_by_zones(0), 1u);
  EXPECT_THAT(Census({ServerIndex(3)}).objects_by_copies(), ElementsAre(0, 0, 1));
  mlog::Command free;
  free.mutable_shorten_grace();
  ASSERT_THAT(Apply(free), Succeeded());
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(0, 0, 1));
}

TEST_F(CopyCensusTest, AnUnfinishedWriteCountsUnlessItHasLostAChunk) {
  Prepare(NewKey(), 2, kDefault, {{1, 2}, {3}});
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(0, 1));
  EXPECT_EQ(Census().objects_below_wanted(), 1u);
  EXPECT_THAT(Census({ServerIndex(3)}).objects_by_copies(), ElementsAre());
}

class InterruptedWriteTest : public CopyCensusTest {
 protected:
  // One chunk has one of its two replicas, and the other has lost its only one.
  InterruptedWriteTest() {
    PutObject(2, kDefault, {{1, 2}});
    short_write_ = Prepare(NewKey(), 2, kDefault, {{1}});
    Prepare(NewKey(), 1, kExplicit, {{3}});
    server(3).Disconnect();
    LeadAnew();
    for (const uint32_t index : {1, 2}) server(index).Connect();
    sim_.RunFor(absl::Minutes(1));
  }

  mlog::Command short_write_;
};

TEST_F(InterruptedWriteTest, ItIsInNoFigureOfRedundancyAfterARestart) {
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(0, 0, 1));
  EXPECT_EQ(Census().objects_below_wanted(), 0u);
  EXPECT_EQ(leader().report.Repair().chunks_lost(), 0u);
  EXPECT_EQ(leader().report.Repair().chunks_one_left(), 0u);
  EXPECT_EQ(leader().report.Repair().bytes_short(), 0u);
  EXPECT_EQ(leader().locations.health().without_live_replica, 0u);
  EXPECT_EQ(leader().locations.health().below_wanted, 0u);
}

TEST_F(InterruptedWriteTest, ItStillKeepsItsOnlyServerFromStopping) {
  EXPECT_EQ(Census({ServerIndex(1)}).objects_by_zones(0), 1u);
}

TEST_F(InterruptedWriteTest, ItCountsAgainWhenItsWriterContinues) {
  mlog::Command renew;
  renew.mutable_allocate_chunks()->set_draft_id(short_write_.commit().draft_id());
  ASSERT_THAT(Apply(renew), Succeeded());
  sim_.RunFor(absl::Seconds(1));
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(0, 1, 1));
  EXPECT_EQ(leader().report.Repair().chunks_one_left(), 1u);
}

TEST_F(CopyCensusTest, AnUnfinishedWriteThatNeedsADiscountedServerIsInNoZone) {
  Prepare(NewKey(), 2, kDefault, {{1, 2}, {3}});
  EXPECT_THAT(Census({ServerIndex(3)}).objects_by_zones(), ElementsAre(1));
  server(3).Disconnect();
  sim_.RunFor(absl::Seconds(20));
  EXPECT_THAT(Census({ServerIndex(3)}).objects_by_zones(), ElementsAre());
}

TEST_F(CopyCensusTest, AnUploadFromBeforeMoreCopiesWereSetCountsAndAnEmptyDraftDoesNot) {
  const auto begin = [&](auto& operation) {
    operation.set_key(NewKey());
    operation.set_wanted_replicas(2);
    operation.set_required_replicas(1);
    operation.set_replica_source(kDefault);
    operation.set_expiry_ms(TestMachine::kExpiryMs);
  };
  mlog::Command command;
  begin(*command.mutable_begin_write());
  ASSERT_THAT(Apply(command), Succeeded());
  begin(*command.mutable_begin_upload());
  ASSERT_THAT(Apply(command), Succeeded());
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre());
  SetDefault(3);
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(0, 0, 1));
}

TEST_F(CopyCensusTest, NoncurrentVersionsCountAndAreNotForgottenByARemoval) {
  mlog::Command rules;
  rules.mutable_set_bucket_rules()->set_bucket("b");
  rules.mutable_set_bucket_rules()->set_revision(1);
  rules.mutable_set_bucket_rules()->set_versioning(mlog::VERSIONING_ENABLED);
  ASSERT_THAT(Apply(rules), Succeeded());
  std::string key = "b/k";
  while (machine_.ShardOf(key) != ShardId(0)) key += "k";
  ASSERT_THAT(Apply(Prepare(key, 2, kDefault, {{3}})), Succeeded());
  ASSERT_THAT(Apply(Prepare(key, 2, kDefault, {{1, 2}})), Succeeded());
  Report({1, 2, 3});
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(0, 1, 1));

  const ShardReports reports{&leader().fleet.replicas.KnownServers(ShardId(0)),
                             &machine_.FindShard(ShardId(0))->trims()};
  RemovalCheck check({ServerIndex(3)});
  const auto reports_of = [&](ShardId) { return &reports; };
  while (check.Step(machine_, leader().fleet.Servers(), reports_of, 1)) {
  }
  EXPECT_THAT(check.result().keys_lost(), ElementsAre(key));
}

TEST_F(CopyCensusTest, ARaisedSettingCountsBeforeItIsLogged) {
  PutObject(2, kDefault, {{1, 2}});
  PutObject(2, kExplicit, {{1, 2}});
  settings_.set_default_replicas(3);
  SetRegistry();
  EXPECT_EQ(Census().objects_below_wanted(), 1u);
}

TEST_F(CopyCensusTest, ASummaryHasADraftThatIsCommittedBeforeItsTurn) {
  Prepare(NewKey(), 2, kDefault, {{1, 2}});
  const mlog::Command commit = Prepare(NewKey(), 2, kDefault);
  CopyCensus census({}, /*summary=*/true);
  ASSERT_TRUE(census.Step(machine_, leader().fleet, 1));
  ASSERT_THAT(Apply(commit), Succeeded());
  ASSERT_FALSE(census.Step(machine_, leader().fleet, 100));
  EXPECT_THAT(census.result().objects_by_copies(), ElementsAre(0, 1, 1));
}

TEST_F(CopyCensusTest, CopiesOnOneDeviceCountOnce) {
  PutObject(2, kDefault, {{1, 2}});
  PutObject(2, kDefault, {{1, 3}});
  for (const uint32_t index : {1u, 2u, 3u}) {
    v1::Heartbeat heartbeat = server(index).MakeHeartbeat(kShards);
    heartbeat.set_device_id(index == 3 ? 20 : 10);
    server(index).Say(heartbeat);
  }
  sim_.RunFor(absl::Milliseconds(10));
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(0, 0, 2));
  EXPECT_THAT(Census().objects_by_devices(), ElementsAre(0, 1, 1));
}

TEST_F(CopyCensusTest, DamagedDeadAndFailedCopiesDoNotCount) {
  const std::string key = PutObject(3, kExplicit, {{1, 2, 3}});
  server(1).Put(FirstChunk(key), {1000, 7, true});
  server(2).Disconnect();
  sim_.RunFor(absl::Seconds(20));
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(0, 1));
  EXPECT_THAT(Census({ServerIndex(3)}).objects_by_copies(), ElementsAre(1));
}

TEST_F(CopyCensusTest, ACopyCountsFromItsWriteUntilItIsReportedGone) {
  const ChunkHandle chunk = FirstChunk(PutObject(2, kDefault, {{1, 2}}));
  ASSERT_EQ(leader().fleet.FindChunk(chunk)->counting(), 0);
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(0, 0, 1));
  Report({1, 2});
  server(1).Lose(chunk);
  Report({1});
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(0, 1));
  EXPECT_EQ(Census().objects_below_wanted(), 1u);
  EXPECT_EQ(leader().fleet.FindChunk(chunk)->present(), 2) << "planners wait for the location";
  server(1).Put(chunk);
  Report({1});
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(0, 0, 1));
}

TEST_F(CopyCensusTest, AReportOfOtherChangesLeavesANewCopyCounted) {
  const ChunkHandle old = FirstChunk(PutObject(1, kExplicit));
  const v1::Heartbeat before_the_write = server(1).MakeHeartbeat(kShards);
  PutObject(1, kExplicit);
  server(1).Say(before_the_write);
  sim_.RunFor(absl::Milliseconds(10));
  ASSERT_EQ(leader().fleet.FindChunk(old)->counting(), 1);
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(0, 2));
}

TEST_F(CopyCensusTest, ACopyThatAFullListLacksDoesNotCount) {
  const ChunkHandle chunk = FirstChunk(PutObject(2, kDefault, {{1, 2}}));
  server(1).Lose(chunk);
  server(1).BeginFullList();
  Report({1});
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(0, 1));
  server(2).Lose(chunk);
  LeadAnew();
  for (const uint32_t index : {1u, 2u, 3u}) server(index).Connect();
  Report({1, 2, 3});
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(1));
}

TEST_F(CopyCensusTest, FsckExplainAndRemovalAgreeThatACopyIsMissing) {
  using Finding = v1::FsckResponse::Finding;
  const ChunkHandle chunk = FirstChunk(PutObject(2, kDefault, {{1, 2}}));
  Report({1, 2});
  server(1).Lose(chunk);
  Report({1});
  const v1::FsckResponse page = leader().fsck.Page(ChunkHandle());
  std::vector<Finding::Kind> kinds;
  for (const Finding& finding : page.findings()) kinds.push_back(finding.kind());
  EXPECT_THAT(kinds, ElementsAre(Finding::KIND_SHORT, Finding::KIND_MISSING));
  EXPECT_THAT(leader().report.ExplainChunk(chunk)->replicas(0).standing(),
              ::testing::StartsWith("missing"));
  std::vector<uint64_t> objects_lost;
  for (const uint32_t index : {1u, 2u}) {
    leader().fsck.CheckRemoval({server(index).id()}, [&](const auto& check) {
      objects_lost.push_back(check->objects_lost());
    });
  }
  EXPECT_THAT(objects_lost, ElementsAre(0, 1));
}

TEST_F(CopyCensusTest, ACopyThatWasNeverReportedFreesItsServerForRepair) {
  const ChunkHandle chunk = FirstChunk(PutObject(2, kDefault, {{1, 2}}));
  server(1).Lose(chunk);
  server(1).MakeHeartbeat(kShards);  // neither the write nor the loss is reported
  sim_.RunFor(absl::Seconds(40));
  EXPECT_EQ(leader().fleet.FindChunk(chunk)->Find(ServerIndex(1)), nullptr);
}

TEST_F(CopyCensusTest, ANewLeaderWaitsOnlyForServersThatMayReport) {
  PutObject(2, kDefault, {{1, 3}});
  LeadAnew();
  for (const uint32_t index : {1u, 2u}) {
    server(index).Connect();
    server(index).Beat(kShards);
  }
  sim_.RunFor(absl::Milliseconds(10));
  EXPECT_EQ(Census().shards_counted(), 0u);
  EXPECT_EQ(Census({ServerIndex(3)}).shards_counted(), kShards);
  EXPECT_THAT(Census({ServerIndex(3)}).objects_by_copies(), ElementsAre(0, 1));
}

TEST_F(CopyCensusTest, AStepIsBoundedAndResumesAfterADeletedKey) {
  const std::string first = PutObject(1, kExplicit);
  PutObject(1, kExplicit);
  PutObject(1, kExplicit);
  CopyCensus census(std::set<ServerIndex>{});
  ASSERT_TRUE(census.Step(machine_, leader().fleet, 2));
  EXPECT_THAT(census.result().objects_by_copies(), ElementsAre(0, 1));
  DeleteObject(first);
  ASSERT_FALSE(census.Step(machine_, leader().fleet, 100));
  EXPECT_THAT(census.result().objects_by_copies(), ElementsAre(0, 3));
}

TEST_F(CopyCensusTest, EachCallerGetsItsOwnResultAndTheQueueIsBounded) {
  PutObject(2, kDefault, {{1, 2}});
  size_t served = 0;
  size_t refused = 0;
  for (size_t i = 0; i <= CensusQueue::kCallsMax; ++i) {
    const bool failed = i % 3 == 0;
    v1::CountCopiesRequest request;
    request.add_failed_server_ids(failed ? server(1).id() : "unknown");
    leader().census.Count(request, [&, failed](const auto& counts) {
      refused += ReasonOf(counts.status()) == v1::REASON_OVERLOADED;
      served += counts.ok() && (counts->objects_below_wanted() == 1) == failed;
    });
  }
  sim_.RunFor(absl::Seconds(1));
  EXPECT_EQ(served, CensusQueue::kCallsMax);
  EXPECT_EQ(refused, 1u);
}

}  // namespace
}  // namespace ballast::master
