// SPDX-License-Identifier: Apache-2.0
// What a leader does with stripes by itself: conversion, the parity scrub, and adoption after a restore.
#include <map>
#include <set>
#include <vector>

#include "tests/unit/services/master/leader/stripe_world.h"

namespace ballast::master {
namespace {

using ::ballast::testing::HasReason;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::UnorderedElementsAre;

// Its chunk servers derive fragments, check parity and keep labels.
class StripeMaintenanceTest : public StripeWorld {
 protected:
  StripeMaintenanceTest() : StripeWorld(RepairLimits()) {}

  void Start(uint32_t count) {
    StartServers(count);
    for (auto& disk : servers_) {
      disk->intercept = [this, raw = disk.get()](const auto& command, auto& result) {
        return CarryOut(*raw, command, result);
      };
      disk->Beat(kShards);
    }
    Eager();
  }
  bool CarryOut(FakeChunkServer& disk, const v1::Command& command, v1::CommandResult& result) {
    const ChunkHandle handle(command.handle());
    const v1::Command::Derivation& derivation = command.replicate().derivation();
    if (command.label().has_label()) {
      labels_[handle] = command.label().label();
    } else if (command.has_label()) {
      if (labels_.contains(handle)) *result.mutable_label() = labels_[handle];
    } else if (derivation.check_only()) {
      const uint64_t first = ChunkHandle(derivation.source().fragments(0).handle()).sequence();
      checked_.push_back(first);
      if (first == wrong_parity_) {
        result.set_code(static_cast<uint32_t>(absl::StatusCode::kDataLoss));
        result.set_reason(v1::REASON_CHECKSUM_MISMATCH);
      }
    } else if (derivation.is_new() &&
               unconvertible_.contains(derivation.source().fragments(0).handle())) {
      result.set_code(static_cast<uint32_t>(CodeOf(v1::REASON_COPY_FAILED)));
      result.set_reason(v1::REASON_COPY_FAILED);
    } else if (derivation.is_new()) {
      disk.Put(handle, FactsOfFragment(derivation.index()));
    } else {
      return false;
    }
    return true;
  }

  const ChunkTable& Chunks() { return machine_.FindShard(ShardId(0))->chunks(); }
  ChunkHandle ChunkOf(uint64_t fragment) {
    return TestMachine::Handle(*Chunks().ChunkOfFragment(fragment));
  }
  StripeLayout LayoutOf(ChunkHandle chunk) {
    return Chunks().GetChunk(chunk.sequence())->stripe().value_or(StripeLayout());
  }
  std::set<uint32_t> HoldersOfStripe(uint64_t first) {
    std::set<uint32_t> holders;
    for (uint64_t i = 0; i < 6; ++i) holders.merge(Holders(TestMachine::Handle(first + i)));
    return holders;
  }
  // Servers other than `absent` find the new leader.
  void RestartLeader(uint32_t absent = 0) {
    LeadAnew();
    for (uint32_t index = 1; index <= servers_.size(); ++index) {
      if (index != absent) Return(index);
    }
  }

  std::map<ChunkHandle, v1::StripeLabel> labels_;
  std::set<uint64_t> unconvertible_;  // handles of replicated chunks
  std::vector<uint64_t> checked_;     // the first fragments of the stripes whose parity was checked
  uint64_t wrong_parity_ = 0;         // likewise
};

TEST_F(StripeMaintenanceTest, ReportsPlannersAndChecksLeaveStripesPacked) {
  Start(6);
  constexpr uint64_t kStripes = 100;
  uint64_t fragment = 0;
  for (uint64_t i = 0; i < kStripes; ++i) fragment = StoreStripe();
  const size_t packed = Chunks().memory_bytes();
  EXPECT_LE(packed, 70 * kStripes);
  RestartLeader();
  EXPECT_FALSE(
      sim_.RunUntilTrue([&] { return Chunks().memory_bytes() != packed; }, absl::Seconds(30)));
  EXPECT_EQ(leader().fsck.Page(ChunkHandle()).chunks_examined(), 6 * kStripes);
  EXPECT_EQ(leader().DescribeStripe(ChunkOf(fragment)).fragments_size(), 6);
  EXPECT_EQ(Chunks().memory_bytes(), packed);
}

TEST_F(StripeMaintenanceTest, ConversionsThatKeepFailingBackOffAndAreReported) {
  Start(6);
  for (int i = 0; i < 8; ++i) unconvertible_.insert(StoreReplicated().value());
  const ChunkHandle good = StoreReplicated();
  sim_.RunFor(absl::Minutes(5));
  EXPECT_TRUE(LayoutOf(good).profile.coded());
  EXPECT_LE(leader().conversions.State().conversions_failed(), 8 * 12u);
  EXPECT_THAT(leader().report.State(0).stuck(),
              ElementsAre(::testing::HasSubstr("conversion keeps failing for 8 chunks")));
  unconvertible_.clear();
  sim_.RunFor(absl::Minutes(2));
  EXPECT_THAT(leader().report.State(0).stuck(), IsEmpty());
}

TEST_F(StripeMaintenanceTest, ANewLeaderConvertsAndDrainsBesideADiskThatHadReadErrors) {
  Start(8);
  const uint64_t stripe = StoreStripe();
  server(1).health = v1::SERVER_HEALTH_DEGRADED;
  RestartLeader();
  const ChunkHandle chunk = StoreReplicated();
  SetRegistry({{2, v1::SERVER_STATE_DRAINING}});
  sim_.RunFor(absl::Minutes(1));
  EXPECT_THAT(HoldersOfStripe(LayoutOf(chunk).first), ElementsAre(3, 4, 5, 6, 7, 8));
  EXPECT_THAT(Holders(chunk), IsEmpty());
  EXPECT_FALSE(HoldersOfStripe(stripe).contains(2));
  EXPECT_EQ(HoldersOfStripe(stripe).size(), 6u);
}

TEST_F(StripeMaintenanceTest, ANewLeaderConvertsForADrainWithoutWaitingForADeadDisk) {
  Start(8);
  Silence(8);
  RestartLeader(/*absent=*/8);
  const ChunkHandle chunk = StoreReplicated();
  sim_.RunFor(absl::Seconds(30));
  ASSERT_FALSE(LayoutOf(chunk).profile.coded()) << "the disk's size could change the profile";
  SetRegistry({{2, v1::SERVER_STATE_DRAINING}});
  sim_.RunFor(absl::Seconds(30));
  EXPECT_THAT(HoldersOfStripe(LayoutOf(chunk).first), ElementsAre(1, 3, 4, 5, 6, 7));
}

TEST_F(StripeMaintenanceTest, TheStripeOfAnObjectThatCanBeRestoredIsConvertedForADrain) {
  Start(6);
  key_ = KeyInBucket();
  const ChunkHandle chunk = ChunkOf(StoreStripe());
  DeleteIntoUndoWindow(key_);
  settings_.mutable_protections(0)->set_mode(v1::ERASURE_MODE_UNSPECIFIED);
  SetRegistry({{2, v1::SERVER_STATE_DRAINING}});
  sim_.RunFor(absl::Minutes(2));
  EXPECT_FALSE(LayoutOf(chunk).profile.coded());
  EXPECT_TRUE(leader().report.Drains().at(0).done());
}

TEST_F(StripeMaintenanceTest, OnlyALiveFragmentThatLacksSpaceEndsUndoWindows) {
  Start(6);
  const uint64_t live = StoreStripe();
  key_ = KeyInBucket();
  const uint64_t deleted = StoreStripe();
  DeleteIntoUndoWindow(key_, Window::kDefault);
  StoreStripe();  // which the full disk can give up
  DeleteIntoUndoWindow(key_, Window::kDefault);
  server(3).capacity_bytes = 1;
  sim_.RunFor(absl::Seconds(30));
  server(3).Lose(TestMachine::Handle(deleted + 2));
  sim_.RunFor(absl::Minutes(3));
  ASSERT_TRUE(server(1).Holds(TestMachine::Handle(deleted)));
  server(3).Lose(TestMachine::Handle(live + 2));
  sim_.RunFor(absl::Minutes(3));
  EXPECT_FALSE(server(1).Holds(TestMachine::Handle(deleted)));
}

TEST_F(StripeMaintenanceTest, ADeletedObjectIsConvertedWhenItsReplicasChangeToo) {
  Start(6);
  key_ = KeyInBucket();
  const ChunkHandle chunk = ChunkOf(StoreStripe());
  DeleteIntoUndoWindow(key_);
  settings_.mutable_protections(0)->set_mode(v1::ERASURE_MODE_UNSPECIFIED);
  settings_.set_default_replicas(2);
  SetRegistry();
  sim_.RunFor(absl::Minutes(2));
  EXPECT_FALSE(LayoutOf(chunk).profile.coded());
  EXPECT_EQ(Holders(TestMachine::Handle(LayoutOf(chunk).first)).size(), 2u);
}

TEST_F(StripeMaintenanceTest, AnObjectThatIsDeletedBeforeItsConversionIsStillConverted) {
  Start(6);
  key_ = KeyInBucket();
  settings_.mutable_protections(0)->set_mode(v1::ERASURE_MODE_UNSPECIFIED);
  SetRegistry({{2, v1::SERVER_STATE_DRAINING}});
  sim_.RunFor(absl::Minutes(1));
  const ChunkHandle chunk = ChunkOf(StoreStripe());
  DeleteIntoUndoWindow(key_);
  ASSERT_TRUE(LayoutOf(chunk).profile.coded());
  sim_.RunFor(absl::Minutes(2));
  EXPECT_FALSE(LayoutOf(chunk).profile.coded());
}

TEST_F(StripeMaintenanceTest, TheReplicasOfADeletedObjectAreNotCoded) {
  Start(6);
  key_ = KeyInBucket();
  const ChunkHandle chunk = StoreReplicated();
  DeleteIntoUndoWindow(key_);
  RestartLeader();
  sim_.RunFor(absl::Minutes(2));
  EXPECT_FALSE(LayoutOf(chunk).profile.coded());
}

class StripeScrubTest : public StripeMaintenanceTest {
 protected:
  StripeScrubTest() {
    settings_.set_scrub_days(kShards);  // one shard a day
    Start(6);
    for (int i = 0; i < 3; ++i) stripes_.push_back(StoreStripe());
    sim_.RunFor(absl::Seconds(10));
  }
  void PassScrubPeriod() {
    for (uint32_t day = 0; day < kShards; ++day) {
      sim_.JumpWallClock(absl::Hours(24));
      sim_.RunFor(absl::Seconds(10));
    }
  }

  std::vector<uint64_t> stripes_;
};

TEST_F(StripeScrubTest, ChecksAndLabelsEachStripeOnceAPeriod) {
  for (int period = 0; period < 2; ++period) {
    checked_.clear();
    PassScrubPeriod();
    EXPECT_EQ(checked_, stripes_);
    RestartLeader();
    sim_.RunFor(absl::Seconds(10));
  }
  EXPECT_EQ(labels_.size(), 18u);
  for (const auto& [fragment, label] : labels_) {
    EXPECT_EQ(label.chunk_handle(), ChunkOf(fragment.sequence()).value());
  }
}

TEST_F(StripeScrubTest, ReplacesAStripeWithWrongParityAndNoOther) {
  wrong_parity_ = stripes_[1];
  const ChunkHandle chunk = ChunkOf(wrong_parity_);
  PassScrubPeriod();
  sim_.RunFor(absl::Seconds(30));
  EXPECT_THAT(HoldersOfStripe(wrong_parity_), IsEmpty());
  EXPECT_THAT(leader().fleet.wrong_parity, IsEmpty());
  EXPECT_EQ(HoldersOfStripe(LayoutOf(chunk).first).size(), 6u);
  EXPECT_EQ(leader().conversions.State().chunks_converted(), 1u);
}

TEST_F(StripeScrubTest, ChecksAtOnceIfAReaderReportsParity) {
  leader().ReportBadReplica(TestMachine::Handle(stripes_[0]), server(1).id());
  leader().ReportBadReplica(TestMachine::Handle(stripes_[2] + 5), server(6).id());
  sim_.RunFor(absl::Seconds(10));
  EXPECT_THAT(checked_, ElementsAre(stripes_[2]));
}

// The metadata has a replicated chunk whose replicas are gone, and does not know the handles from kFirst on.
class StripeAdoptionTest : public StripeMaintenanceTest {
 protected:
  static constexpr uint64_t kFirst = 100;

  StripeAdoptionTest() {
    StartServers(6);
    for (auto& disk : servers_) {  // they refuse conversions, so that adopted stripes stay
      disk->intercept = [](const v1::Command& command, v1::CommandResult& result) {
        if (!command.replicate().derivation().is_new()) return false;
        result.set_code(static_cast<uint32_t>(absl::StatusCode::kUnavailable));
        return true;
      };
    }
    chunk_ = StoreReplicated();
    sim_.RunFor(absl::Seconds(6));
    for (const uint32_t index : {1, 2, 3}) server(index).Lose(chunk_);
    Eager();
  }
  void ReportFragments(const std::vector<uint32_t>& indexes) {
    for (const uint32_t index : indexes) {
      server(index + 1).Put(TestMachine::Handle(kFirst + index), FactsOfFragment(index));
    }
    sim_.RunFor(absl::Seconds(30));
  }
  std::vector<uint64_t> Quarantined() {
    std::vector<uint64_t> sequences;
    const v1::FsckResponse page = leader().fsck.Page(ChunkHandle());
    for (const v1::FsckResponse::Finding& finding : page.findings()) {
      if (finding.kind() == v1::FsckResponse::Finding::KIND_QUARANTINED) {
        sequences.push_back(ChunkHandle(finding.handle()).sequence());
      }
    }
    return sequences;
  }
  absl::Status Purge(uint64_t sequence, uint32_t index) {
    return leader().fsck.PurgeQuarantined(TestMachine::Handle(sequence), server(index).id());
  }

  ChunkHandle chunk_;
};

TEST_F(StripeAdoptionTest, ParityThatIsReportedAfterTheAdoptionDoesNotStayInQuarantine) {
  ReportFragments({0, 1, 2, 3, 4});
  ASSERT_EQ(LayoutOf(chunk_).profile, (ErasureProfile{4, 1}));
  ReportFragments({5});
  EXPECT_THAT(Quarantined(), IsEmpty());
  EXPECT_THAT(HoldersOfStripe(kFirst), ElementsAre(1, 2, 3, 4, 5));
}

TEST_F(StripeAdoptionTest, TheChunksAroundAConversionStayInQuarantine) {
  for (const uint64_t sequence : {kFirst - 1, kFirst + 7})
    server(1).Put(TestMachine::Handle(sequence));
  ReportFragments({0, 1, 2, 3, 4, 5});
  ASSERT_EQ(LayoutOf(chunk_).profile, (ErasureProfile{4, 2}));
  EXPECT_THAT(Quarantined(), UnorderedElementsAre(kFirst - 1, kFirst + 7));
}

TEST_F(StripeAdoptionTest, AStripeWithoutLabelsIsKeptUntilItsLastDataFragmentIsReported) {
  server(1).Put(TestMachine::Handle(200));
  server(1).Put(TestMachine::Handle(300), {MiB(1), 7, false});
  ReportFragments({0, 2, 3, 4, 5});
  ASSERT_FALSE(LayoutOf(chunk_).profile.coded());
  EXPECT_THAT(Purge(kFirst, 1), HasReason(v1::REASON_UNSAFE_CHANGE));
  EXPECT_THAT(Purge(300, 1), HasReason(v1::REASON_UNSAFE_CHANGE));
  EXPECT_EQ(Purge(200, 1), absl::OkStatus()) << "too short for a fragment";

  ReportFragments({1});
  EXPECT_EQ(LayoutOf(chunk_).profile, (ErasureProfile{4, 2}));
  EXPECT_EQ(Purge(300, 1), absl::OkStatus());
  sim_.RunFor(absl::Seconds(10));
  EXPECT_THAT(Quarantined(), IsEmpty());
}

class OfflineStripeTest : public StripeAdoptionTest {
 protected:
  static constexpr uint64_t kOther = 200;

  // While half of the chunk's fragments are offline, the other servers report a 4+1 stripe of it.
  void ReportAnotherStripe(uint32_t damaged_fragments) {
    ReportFragments({0, 1, 2, 3, 4, 5});
    for (const uint32_t index : {1, 2, 3}) Silence(index);
    for (uint32_t i = 0; i < 5; ++i) {
      const ChunkHandle handle = TestMachine::Handle(kOther + i);
      server(4 + i % 3).Put(handle, FactsOfFragment(i), false);
      if (i < damaged_fragments) server(4 + i % 3).rotten.insert(handle);
    }
    sim_.RunFor(absl::Minutes(5));
  }
};

TEST_F(OfflineStripeTest, IsNotReplacedByOneThatCannotBeRead) {
  ReportAnotherStripe(/*damaged_fragments=*/2);
  for (const uint32_t index : {1, 2, 3}) Return(index);
  sim_.RunFor(absl::Minutes(1));
  EXPECT_EQ(LayoutOf(chunk_).first, kFirst);
  EXPECT_EQ(HoldersOfStripe(kFirst).size(), 6u);
}

TEST_F(OfflineStripeTest, IsReplacedByOneThatCanBeRead) {
  ReportAnotherStripe(/*damaged_fragments=*/1);
  EXPECT_EQ(LayoutOf(chunk_).first, kOther);
}

TEST_F(StripeAdoptionTest, APurgeIsRefusedAgainWhenAChunkIsLostLater) {
  for (const uint64_t sequence : {300, 400}) {
    server(1).Put(TestMachine::Handle(sequence), {MiB(1), 7, false});
  }
  ReportFragments({0, 1, 2, 3, 4, 5});
  ASSERT_EQ(Purge(300, 1), absl::OkStatus());
  for (const uint32_t index : {0, 1, 2})
    server(index + 1).Lose(TestMachine::Handle(kFirst + index));
  sim_.RunFor(absl::Seconds(10));
  EXPECT_THAT(Purge(400, 1), HasReason(v1::REASON_UNSAFE_CHANGE));
}

}  // namespace
}  // namespace ballast::master
