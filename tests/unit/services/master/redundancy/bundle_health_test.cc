// SPDX-License-Identifier: Apache-2.0
// How a leader judges and repairs the pieces of a bundle.
#include <set>

#include "common/types/chunks/stripe.h"
#include "common/types/error.h"
#include "services/master/maintenance/balance/removal_check.h"
#include "services/master/maintenance/repair/copy_census.h"
#include "tests/unit/services/master/redundancy/object_world.h"

namespace ballast::master {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Seven servers, and a 4+2 bundle whose piece i is on server i + 1.
class BundleHealthTest : public ObjectWorld {
 protected:
  using Finding = v1::FsckResponse::Finding;

  explicit BundleHealthTest(RepairLimits repair = NoRepair()) : ObjectWorld(repair, {}, 7) {
    v1::Protection& protection = *settings_.add_protections();
    protection.set_failures(2);
    protection.set_mode(v1::ERASURE_MODE_FIXED);
    ErasureProfile{4, 2}.CopyTo(protection);
    SetDefault(3);
    pieces_ = StoreBundle();
    Pass(3);
  }

  std::vector<ChunkHandle> StoreBundle() {
    std::vector<ChunkHandle> pieces;
    mlog::Command command;
    mlog::Command::FormBundle& form = *command.mutable_form_bundle();
    for (uint32_t i = 1; i <= 4; ++i) {
      member_keys_.push_back(PutObject(3, kDefault, {{i, i + 1, i + 2}}));
      pieces.push_back(FirstChunk(member_keys_.back()));
      form.mutable_bundle()->add_members(pieces.back().sequence());
    }
    mlog::Command reserve;
    reserve.mutable_reserve_handles()->set_count(2);
    const uint64_t first = Propose(reserve).allocated().first_sequence();
    form.mutable_bundle()->set_first_parity(first);
    form.mutable_bundle()->set_parity_fragments(2);
    form.set_if_wanted_replicas(3);
    for (uint32_t i = 0; i < 6; ++i) {
      const uint32_t length = i < 4 ? 1000 : BundleParityBytes(4, 1000);
      form.add_length_bytes(length);
      form.add_crc32c(7);
      form.add_server_indexes(i + 1);
      if (i < 4) continue;
      server(i + 1).Put(pieces.emplace_back(ShardId(0), first + i - 4), {length, 7, false});
    }
    EXPECT_THAT(Propose(command), Succeeded());
    return pieces;
  }
  // Servers report their news ten times a second.
  void Pass(int seconds) {
    for (int i = 0; i < 10 * seconds; ++i) {
      for (auto& disk : servers_) {
        if (disk->HasNews()) disk->Beat(kShards);
      }
      sim_.RunFor(absl::Milliseconds(100));
    }
  }
  void LosePieces(const Servers& indexes) {
    for (const uint32_t index : indexes) server(index + 1).Lose(pieces_[index]);
    Pass(30);
  }
  void PreventNewBundles() {
    for (auto& disk : servers_) {
      disk->intercept = [](const v1::Command& command, v1::CommandResult& result) {
        if (!command.replicate().has_derivation()) return false;
        result.set_code(static_cast<uint32_t>(absl::StatusCode::kUnavailable));
        return true;
      };
    }
  }
  void DrainTheBundle() {
    mlog::Command drain;
    drain.mutable_drain_bundle()->set_first_parity(pieces_[4].sequence());
    EXPECT_THAT(Propose(drain), Succeeded());
  }
  Servers HoldersOf(ChunkHandle handle) {
    Servers holders;
    for (const auto& disk : servers_) {
      if (disk->Holds(handle)) holders.push_back(disk->index().value());
    }
    return holders;
  }
  void ExpectOneServerEach() {
    std::set<uint32_t> used;
    for (const ChunkHandle piece : pieces_) {
      ASSERT_EQ(HoldersOf(piece).size(), 1u) << piece.ToString();
      used.insert(HoldersOf(piece).front());
    }
    EXPECT_EQ(used.size(), 6u);
  }
  v1::CountCopiesResponse Census() {
    CopyCensus census({}, /*summary=*/false);
    CopyCensus summary({}, /*summary=*/true);
    for (CopyCensus* const one : {&census, &summary}) {
      while (one->Step(machine_, leader().fleet, 3, leader().conversions.policy())) {
      }
    }
    EXPECT_EQ(summary.result().DebugString(), census.result().DebugString());
    return census.result();
  }
  std::vector<ChunkHandle> Found(Finding::Kind kind) {
    std::vector<ChunkHandle> handles;
    const v1::FsckResponse page = leader().fsck.Page(ChunkHandle());
    for (const Finding& finding : page.findings()) {
      if (finding.kind() == kind) handles.emplace_back(finding.handle());
    }
    return handles;
  }
  auto CheckRemovalOf(uint32_t removed) {
    RemovalCheck check({ServerIndex(removed)});
    const auto reports = [this](ShardId shard) { return leader().fleet.ReportsOf(shard); };
    EXPECT_FALSE(check.Step(machine_, leader().fleet.Servers(), reports, 1000));
    return check.result();
  }
  uint64_t ObjectsLostWithout(uint32_t removed) { return CheckRemovalOf(removed).objects_lost(); }

  std::vector<std::string> member_keys_;
  std::vector<ChunkHandle> pieces_;
};

TEST_F(BundleHealthTest, ACompleteBundleLacksNothing) {
  ExpectOneServerEach();
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(0, 0, 0, 4));
  EXPECT_EQ(Census().objects_below_wanted(), 0u);
  EXPECT_EQ(leader().locations.health().below_wanted, 0u);
  EXPECT_THAT(leader().fsck.Page(ChunkHandle()).findings(), IsEmpty());
  EXPECT_EQ(ObjectsLostWithout(1), 0u);
}

TEST_F(BundleHealthTest, EachLossCostsAllMembersACopyButOnlyMissingMembersAreLost) {
  LosePieces({5});
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(0, 0, 4));
  EXPECT_EQ(Census().objects_below_wanted(), 4u);
  EXPECT_EQ(leader().report.Repair().chunks_two_left(), 1u);
  LosePieces({0});
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(0, 4));
  EXPECT_EQ(leader().report.Repair().chunks_one_left(), 2u);
  EXPECT_THAT(Found(Finding::KIND_SHORT), ElementsAre(pieces_[0], pieces_[5]));
  EXPECT_EQ(leader().locations.health().without_live_replica, 0u);
  EXPECT_EQ(ObjectsLostWithout(5), 1u);
  EXPECT_EQ(ObjectsLostWithout(2), 2u);
  LosePieces({4});
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(1, 3));
  EXPECT_THAT(Found(Finding::KIND_LOST), ElementsAre(pieces_[0]));
  EXPECT_EQ(leader().report.Repair().chunks_lost(), 1u);
  EXPECT_EQ(leader().locations.health().without_live_replica, 1u);
}

TEST_F(BundleHealthTest, CopiesBesideSiblingsDoNotDegradeADrainingBundle) {
  DrainTheBundle();
  for (const size_t member : {0, 1, 2}) server(5).Put(pieces_[member]);
  Pass(5);
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(0, 0, 0, 4));
  EXPECT_EQ(leader().report.Repair().bytes_short(), 0u);
  EXPECT_THAT(leader().fsck.Page(ChunkHandle()).findings(), IsEmpty());
}

TEST_F(BundleHealthTest, ACopyBesideASiblingDoesNotMakeARemovalSafe) {
  server(2).Put(pieces_[0]);
  Pass(1);
  EXPECT_EQ(CheckRemovalOf(1).chunks_short(), 4u);
  server(7).Put(pieces_[0]);
  Pass(1);
  EXPECT_EQ(CheckRemovalOf(1).chunks_short(), 0u);
}

TEST_F(BundleHealthTest, TheReplicasOfANewBundleStayWhileItLacksParity) {
  pieces_ = StoreBundle();
  LosePieces({4, 5});
  EXPECT_THAT(HoldersOf(pieces_[0]), ElementsAre(1, 2, 3));
  SetRegistry({{3, v1::SERVER_STATE_DRAINING}});
  Pass(3);
  EXPECT_THAT(HoldersOf(pieces_[0]), ElementsAre(1, 2));
  for (const uint32_t i : {4, 5})
    server(i + 1).Put(pieces_[i], {BundleParityBytes(4, 1000), 7, false});
  Pass(3);
  ExpectOneServerEach();
}

TEST_F(BundleHealthTest, DrainingANewBundleRevokesItsTrims) {
  PreventNewBundles();
  pieces_ = StoreBundle();
  DrainTheBundle();
  Pass(10);
  EXPECT_THAT(Readable(pieces_[0]), ::testing::UnorderedElementsAre(1, 2, 3));
}

TEST_F(BundleHealthTest, ADeepCheckFindsWrongParityAndHasTheBundleReplaced) {
  int inputs = 0;
  server(6).intercept = [&](const v1::Command& command, v1::CommandResult& result) {
    if (!command.replicate().derivation().check_only()) return false;
    for (const auto& piece : command.replicate().derivation().bundle().pieces()) {
      inputs = 2 * inputs + piece.replicas_size();
    }
    result.set_code(static_cast<uint32_t>(absl::StatusCode::kDataLoss));
    result.set_reason(v1::REASON_CHECKSUM_MISMATCH);
    return true;
  };
  v1::FsckResponse page;
  leader().fsck.DeepPage(ChunkHandle(), [&](v1::FsckResponse done) { page = std::move(done); });
  Pass(20);
  EXPECT_EQ(inputs, 0b001111);
  EXPECT_EQ(page.replicas_read(), 6u);
  EXPECT_EQ(page.findings_size(), 5) << "the parity, and each member's lack of replicas";
  for (const Finding& finding : page.findings()) {
    EXPECT_THAT(member_keys_, ::testing::Contains(finding.key()));
  }
  EXPECT_THAT(Found(Finding::KIND_CORRUPT), ElementsAre(pieces_[4]));
  EXPECT_TRUE(leader().fleet.FindChunk(pieces_[0])->stripe->dissolving());
}

TEST_F(BundleHealthTest, WrongParityIsNoRedundancy) {
  leader().scrub.OnDerived(pieces_[4], MakeError(v1::REASON_CHECKSUM_MISMATCH, "wrong"));
  server(7).Put(pieces_[1]);
  Pass(10);
  EXPECT_THAT(Census().objects_by_copies(), ElementsAre(0, 3, 1));
  EXPECT_EQ(Census().objects_below_wanted(), 4u);
  EXPECT_EQ(leader().locations.health().below_wanted, 4u);
  EXPECT_EQ(leader().report.Repair().chunks_one_left(), 3u);
  EXPECT_EQ(ObjectsLostWithout(1), 1u);
  EXPECT_EQ(ObjectsLostWithout(2), 0u);
}

TEST_F(BundleHealthTest, WrongParityRevokesTrimsBeforeTheBundleIsDrained) {
  pieces_ = StoreBundle();
  PreventNewBundles();
  leader().scrub.OnDerived(pieces_[4], MakeError(v1::REASON_CHECKSUM_MISMATCH, "wrong"));
  Pass(10);
  EXPECT_THAT(Readable(pieces_[0]), ::testing::UnorderedElementsAre(1, 2, 3));
}

TEST_F(BundleHealthTest, TheTotalsOfTheProtectionIncludeMembersButNoParity) {
  const v1::ProtectionState state = leader().conversions.State();
  ASSERT_EQ(state.layouts_size(), 1);
  EXPECT_EQ(ErasureProfile::Of(state.layouts(0)).ToString(), "4+2");
  EXPECT_EQ(state.layouts(0).chunks(), 4u);
  EXPECT_EQ(state.layouts(0).bytes(), 4000u);
  for (const std::string& key : member_keys_) {
    mlog::Command command;
    command.mutable_delete_object()->set_key(key);
    EXPECT_THAT(Apply(command), Succeeded());
  }
  Pass(3);
  EXPECT_EQ(leader().conversions.State().layouts_size(), 0);
}

class BundleRepairTest : public BundleHealthTest {
 protected:
  BundleRepairTest() : BundleHealthTest(RepairLimits()) {}
};

TEST_F(BundleRepairTest, MembersAndParityAreRebuiltAwayFromTheirSiblings) {
  server(1).health = v1::SERVER_HEALTH_DEGRADED;
  LosePieces({0, 5});
  ExpectOneServerEach();
  ASSERT_FALSE(server(7).commands.empty());
  const v1::Command& rebuild = server(7).commands.front();
  const v1::Command::Derivation& derivation = rebuild.replicate().derivation();
  ASSERT_EQ(derivation.bundle().pieces_size(), 6);
  EXPECT_EQ(derivation.bundle().pieces(static_cast<int>(derivation.index())).handle(),
            rebuild.handle());
}

TEST_F(BundleRepairTest, OneTargetGetsThirtyTwoRebuildsAtOnce) {
  std::vector<ChunkHandle> lost(40);
  for (ChunkHandle& member : lost) member = StoreBundle().front();
  Pass(10);
  server(1).health = v1::SERVER_HEALTH_DEGRADED;
  server(7).obeys = false;
  for (const ChunkHandle member : lost) server(1).Lose(member);
  Pass(30);
  EXPECT_EQ(server(7).commands.size(), 32u);
}

TEST_F(BundleRepairTest, NoRebuildGoesToAServerThatWouldRefuseIt) {
  server(1).available_bytes = 1000;  // without space for the header
  server(7).available_bytes = 1000;
  LosePieces({0});
  EXPECT_THAT(HoldersOf(pieces_[0]), IsEmpty());
  server(1).available_bytes = MiB(1);
  Pass(10);
  EXPECT_THAT(HoldersOf(pieces_[0]), ElementsAre(1));
}

TEST_F(BundleRepairTest, ADiskDrainMovesItsPieceToTheOnlyFreeServer) {
  SetRegistry({{2, v1::SERVER_STATE_DRAINING}});
  Pass(30);
  EXPECT_THAT(HoldersOf(pieces_[1]), ElementsAre(7));
}

TEST_F(BundleRepairTest, SurplusReplicasGoWithoutWeakeningTheBundle) {
  for (const size_t member : {0, 1, 2, 3}) {
    for (const uint32_t index : {5, 6}) server(index).Put(pieces_[member]);
  }
  server(7).Put(pieces_[0]);
  server(7).Put(pieces_[1]);
  for (int second = 0; second < 90; ++second) {
    Pass(1);
    ASSERT_EQ(Census().objects_below_wanted(), 0u) << second;
  }
  ExpectOneServerEach();
}

TEST_F(BundleRepairTest, AMemberThatIsOnlyBesideSiblingsMovesBeforeItsSurplusGoes) {
  for (const uint32_t index : {5, 6}) server(index).Put(pieces_[0]);
  for (const uint32_t index : {1, 7}) server(index).available_bytes = 0;
  LosePieces({0});
  Pass(60);
  EXPECT_THAT(HoldersOf(pieces_[0]), ElementsAre(5, 6));
  server(7).available_bytes.reset();
  Pass(30);
  EXPECT_THAT(HoldersOf(pieces_[0]), ElementsAre(7));
}

TEST_F(BundleRepairTest, SurvivingMembersAreReplicatedWhileTheBundleCannotBeDecoded) {
  LosePieces({0, 1, 2});
  EXPECT_EQ(HoldersOf(pieces_[3]).size(), 3u);
  server(1).Put(pieces_[0]);
  Pass(90);
  ExpectOneServerEach();
}

TEST_F(BundleRepairTest, TheMembersOfADrainingBundleGetTheirReplicasBack) {
  PreventNewBundles();
  Pass(10);
  DrainTheBundle();
  Pass(10);
  for (const size_t member : {0, 1, 2, 3}) EXPECT_EQ(HoldersOf(pieces_[member]).size(), 3u);
  EXPECT_EQ(leader().report.Repair().copies_done(), 0u) << "that is no repair";
}

}  // namespace
}  // namespace ballast::master
