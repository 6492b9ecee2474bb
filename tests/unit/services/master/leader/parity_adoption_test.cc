// SPDX-License-Identifier: Apache-2.0
// A leader whose metadata is older than the bundles on its chunk servers.
#include <map>
#include <vector>

#include "absl/algorithm/container.h"
#include "common/types/chunks/stripe.h"
#include "tests/unit/services/master/leader/stripe_world.h"

namespace ballast::master {
namespace {

// The metadata has four small chunks with replicas on the servers 1 to 3.
class ParityAdoptionTest : public StripeWorld {
 protected:
  ParityAdoptionTest() : StripeWorld(RepairLimits()) {
    StartServers(6);
    for (int i = 0; i < 4; ++i) members_.push_back(StoreChunk(KeyIn(0, kShards, 1000 * i)));
    sim_.RunFor(absl::Seconds(6));
    mlog::Command skip;
    skip.mutable_skip_handles()->set_seen_handle(100);
    EXPECT_THAT(Apply(skip), Succeeded());
    for (auto& disk : servers_) {
      disk->intercept = [this, raw = disk.get()](const auto& command, auto& result) {
        return Serve(*raw, command, result);
      };
      for (const uint64_t member : members_) {
        if (disk->Holds(ChunkHandle(member))) disk->Lose(ChunkHandle(member));
      }
    }
    Eager();
  }
  uint64_t StoreChunk(const std::string& key, uint32_t length = kLength) {
    mlog::Command command;
    command.mutable_begin_write()->set_key(key);
    command.mutable_begin_write()->set_wanted_replicas(3);
    command.mutable_begin_write()->set_replica_source(mlog::REPLICA_SOURCE_DEFAULT);
    command.mutable_begin_write()->set_required_replicas(2);
    command.mutable_begin_write()->set_chunk_count(1);
    command.mutable_begin_write()->set_expiry_ms(TestMachine::kExpiryMs);
    const mlog::Result begun = Apply(command);
    const uint64_t chunk = begun.allocated().first_sequence();
    command.mutable_seal_chunks()->set_draft_id(begun.draft_id());
    *command.mutable_seal_chunks()->add_chunks() =
        TestMachine::ToSealed({chunk, 0, length, CrcOf(chunk)});
    EXPECT_THAT(Apply(command), Succeeded());
    for (const uint32_t index : {1, 2, 3})
      server(index).Put(ChunkHandle(chunk), {length, CrcOf(chunk), false});
    command.mutable_commit()->set_key(key);
    command.mutable_commit()->set_draft_id(begun.draft_id());
    command.mutable_commit()->set_chunk_count(1);
    command.mutable_commit()->set_size_bytes(length);
    command.mutable_commit()->set_crc32c(CrcOf(chunk));
    EXPECT_THAT(Apply(command), Succeeded());
    return chunk;
  }
  static uint32_t CrcOf(uint64_t chunk) { return static_cast<uint32_t>(chunk + 7000); }

  bool TakeSpace(const FakeChunkServer& disk, const v1::Command& command) const {
    const v1::Command::Replicate& order = command.replicate();
    if (order.has_derivation() && !order.derivation().has_bundle()) return false;  // a conversion
    if (has_reserve_ && order.uses_reserve() && command.handle() == members_[0]) return true;
    return disk.available_bytes != uint64_t{0} && !refuses_all_ && command.handle() != refused_;
  }
  void SetAvailable(uint64_t bytes) {
    for (auto& disk : servers_) disk->available_bytes = bytes;
  }
  // Only a bundle that cannot be adopted has the data of the first member.
  void PlaceOverlapping() {
    Place({members_[0], members_[1], 90, 91}, 100, {1, 2, 3, 4});
    Place({92, members_[1], members_[2], members_[3]}, 200, all_);
  }
  // Forms no new bundles.
  bool Serve(FakeChunkServer& disk, const v1::Command& command, v1::CommandResult& result) {
    if (command.has_label()) {
      if (trailers_.contains(command.handle()))
        *result.mutable_bundle() = trailers_[command.handle()];
      return true;
    }
    const v1::Command::Derivation& derivation = command.replicate().derivation();
    if (command.has_replicate() && !derivation.check_only() && !TakeSpace(disk, command)) {
      result.set_code(static_cast<uint32_t>(CodeOf(v1::REASON_NO_SPACE)));
      result.set_reason(v1::REASON_NO_SPACE);
      result.set_text(absl::StrCat("no space for ", command.handle(), " bytes"));
      return true;
    }
    copies_ += command.has_replicate() && !derivation.has_bundle() ? 1 : 0;
    if (!derivation.has_bundle()) return false;
    const auto& pieces = derivation.bundle().pieces();
    const v1::Bundle::Piece& target = pieces[static_cast<int>(derivation.index())];
    const auto inputs = absl::c_count_if(pieces, [&](const v1::Bundle::Piece& piece) {
      return &piece != &target && !piece.replicas().empty() &&
             piece.crc32c() == CrcOf(piece.handle()) &&
             server(piece.replicas(0).server_index()).Holds(ChunkHandle(piece.handle()));
    });
    if (inputs < 4 || failing_ ||
        (derivation.is_new() ? !derivation.check_only()
                             : command.replicate().crc32c() != CrcOf(target.handle()))) {
      result.set_code(static_cast<uint32_t>(CodeOf(v1::REASON_COPY_FAILED)));
      result.set_reason(v1::REASON_COPY_FAILED);
      return true;
    }
    result.set_crc32c(CrcOf(target.handle()));
    if (!derivation.check_only())
      disk.Put(ChunkHandle(command.handle()), {target.length_bytes(), result.crc32c(), false});
    return true;
  }
  // Piece i of a 4+2 bundle is on server i + 1, if it is `present`.
  void Place(std::vector<uint64_t> pieces, uint64_t first_parity, const std::vector<int>& present) {
    pieces.push_back(first_parity);
    pieces.push_back(first_parity + 1);
    v1::Bundle bundle;
    ErasureProfile{4, 2}.CopyTo(bundle);
    for (int i = 0; i < 6; ++i) {
      v1::Bundle::Piece& piece = *bundle.add_pieces();
      piece.set_handle(pieces[i]);
      piece.set_length_bytes(i < 4 ? kLength : BundleParityBytes(4, kLength));
      piece.set_crc32c(i < 4 ? CrcOf(pieces[i]) : 0);
    }
    trailers_[first_parity] = trailers_[first_parity + 1] = bundle;
    for (const int i : present) {
      server(i + 1).Put(ChunkHandle(pieces[i]),
                        {bundle.pieces(i).length_bytes(), CrcOf(pieces[i]), false});
    }
  }
  void Restart() {
    LeadAnew();
    for (uint32_t index = 1; index <= 6; ++index) Return(index);
    sim_.RunFor(absl::Seconds(25));
  }
  // 0 if it is in no bundle.
  uint64_t ParityOf(uint64_t piece) {
    return machine_.FindShard(ShardId(0))
        ->chunks()
        .bundles()
        .Of(piece)
        .value_or(Bundle())
        .first_parity;
  }
  bool IsStored(uint64_t chunk) { return !Holders(ChunkHandle(chunk)).empty(); }

  static constexpr uint32_t kLength = 20'000;
  const std::vector<int> all_ = {0, 1, 2, 3, 4, 5};
  std::vector<uint64_t> members_;
  std::map<uint64_t, v1::Bundle> trailers_;
  int copies_ = 0;
  uint64_t refused_ = 0;  // a chunk for which no server has space
  bool refuses_all_ = false;
  bool has_reserve_ = false;
  bool failing_ = false;
};

TEST_F(ParityAdoptionTest, AdoptsABundleInsteadOfCopyingItsMembers) {
  Place(members_, 100, all_);
  Restart();
  for (const uint64_t member : members_) EXPECT_EQ(ParityOf(member), 100u);
  EXPECT_EQ(copies_, 0);
}

TEST_F(ParityAdoptionTest, RebuildsALostMemberAndALostParityChunk) {
  Place(members_, 100, {1, 2, 3, 5});
  Restart();
  EXPECT_EQ(ParityOf(members_[0]), 100u);
  EXPECT_TRUE(IsStored(members_[0]) && IsStored(100));
}

TEST_F(ParityAdoptionTest, DecodesFromMembersThatAreNewerThanTheBackup) {
  Place({members_[0], members_[1], 90, 91}, 100, {2, 3, 4, 5});
  Restart();
  EXPECT_TRUE(IsStored(members_[0]) && IsStored(members_[1]));
}

TEST_F(ParityAdoptionTest, ANewerBundleReplacesOneWhoseParityWasDeleted) {
  Place(members_, 100, all_);
  Restart();
  server(1).Lose(ChunkHandle(members_[0]));
  server(5).Lose(ChunkHandle(100));
  server(6).Lose(ChunkHandle(101));
  Place(members_, 200, {4, 5});
  Restart();
  EXPECT_EQ(ParityOf(members_[0]), 200u);
  EXPECT_TRUE(IsStored(members_[0]));
}

TEST_F(ParityAdoptionTest, AnOlderBundleDoesNotReplaceANewerOne) {
  Place(members_, 200, all_);
  Restart();
  refuses_all_ = true;  // the fake would read from a silent server
  Silence(6);
  server(5).Lose(ChunkHandle(200));
  server(4).Lose(ChunkHandle(members_[3]));
  Place({members_[0], members_[1], 90, 91}, 100, {2, 3, 4});
  sim_.RunFor(absl::Minutes(2));
  EXPECT_EQ(ParityOf(members_[3]), 200u);
  refuses_all_ = false;
  Return(6);
  sim_.RunFor(absl::Minutes(5));
  EXPECT_TRUE(IsStored(members_[3]));
}

TEST_F(ParityAdoptionTest, ABundleThatOverlapsAnotherStillRestoresItsLostMember) {
  PlaceOverlapping();
  Restart();
  EXPECT_EQ(ParityOf(100), 0u);
  EXPECT_TRUE(IsStored(members_[0]));
}

TEST_F(ParityAdoptionTest, RecoveryGetsScarceSpaceBeforeRepair) {
  const ChunkHandle large(StoreChunk(KeyIn(0, kShards, 9000), 2 * kBundlePieceBytesMax));
  server(3).Lose(large);
  PlaceOverlapping();
  SetAvailable(100'000'000);
  refused_ = members_[0];
  Restart();
  EXPECT_EQ(Holders(large).size(), 2u);
  refused_ = 0;
  sim_.RunFor(absl::Minutes(1));
  EXPECT_TRUE(IsStored(members_[0]));
  EXPECT_GE(Holders(large).size(), 3u);
}

TEST_F(ParityAdoptionTest, RepairDoesNotWaitForRecoveryWhileSpaceIsAmple) {
  const ChunkHandle large(StoreChunk(KeyIn(0, kShards, 9000), 2 * kBundlePieceBytesMax));
  server(3).Lose(large);
  PlaceOverlapping();
  refused_ = members_[0];
  Restart();
  EXPECT_FALSE(IsStored(members_[0]));
  EXPECT_GE(Holders(large).size(), 3u);
}

TEST_F(ParityAdoptionTest, RecoveryUsesTheReserveOfFullDisks) {
  PlaceOverlapping();
  SetAvailable(0);
  has_reserve_ = true;
  Restart();
  EXPECT_TRUE(IsStored(members_[0]));
}

TEST_F(ParityAdoptionTest, RecoveryWithoutSpaceIsReportedUntilAnyDiskHasSpace) {
  PlaceOverlapping();
  SetAvailable(0);
  Restart();
  for (int i = 0; i < 20; ++i) {
    sim_.RunFor(absl::Seconds(7));
    ASSERT_TRUE(MentionsParitySearch(leader().report.Repair().quarantined()));
    ASSERT_TRUE(MentionsParitySearch(
        leader().fsck.PurgeQuarantined(ChunkHandle(100), server(5).id()).message()));
  }
  EXPECT_TRUE(MentionsParitySearch(leader().fsck.Page(ChunkHandle()).SerializeAsString()));
  server(6).available_bytes = 100'000'000;  // it has no piece of that bundle
  sim_.RunFor(absl::Minutes(1));
  EXPECT_TRUE(IsStored(members_[0]));
  EXPECT_FALSE(MentionsParitySearch(leader().report.Repair().quarantined()));
}

TEST_F(ParityAdoptionTest, RecoveryStopsWaitingForSpaceWhenAReplicaReturns) {
  PlaceOverlapping();
  SetAvailable(0);
  Restart();
  server(1).Put(ChunkHandle(members_[0]), {kLength, CrcOf(members_[0]), false});
  sim_.RunFor(absl::Minutes(1));
  EXPECT_FALSE(MentionsParitySearch(leader().report.Repair().quarantined()));
}

TEST_F(ParityAdoptionTest, RepairsWithoutSpaceShareOneLine) {
  Place(members_, 100, {0, 1, 2, 3});
  refuses_all_ = true;
  Restart();
  EXPECT_THAT(leader().report.Repair().blocked(),
              ::testing::ElementsAre("4 chunks: no eligible disk has enough space"));
}

TEST_F(ParityAdoptionTest, TellsClientsOfTheSearchUntilItHasEnded) {
  Place(members_, 100, {2, 3, 4});
  LeadAnew();
  for (uint32_t index = 1; index <= 6; ++index) Return(index);
  for (const bool searching : {true, false}) {
    sim_.RunFor(absl::Seconds(searching ? 4 : 30));
    EXPECT_EQ(MentionsParitySearch(leader().report.Repair().quarantined()), searching);
    const absl::Status refusal = leader().fsck.PurgeQuarantined(ChunkHandle(100), server(5).id());
    EXPECT_EQ(MentionsParitySearch(refusal.message()), searching) << refusal;
  }
}

TEST_F(ParityAdoptionTest, KeepsTooFewPiecesUntilAnotherIsReported) {
  Place(members_, 100, {2, 3, 4});
  Restart();
  EXPECT_EQ(ParityOf(100), 0u);
  EXPECT_THAT(leader().fsck.PurgeQuarantined(ChunkHandle(100), server(5).id()),
              ::ballast::testing::HasReason(v1::REASON_UNSAFE_CHANGE));
  Place(members_, 100, {5});
  sim_.RunFor(absl::Seconds(30));
  EXPECT_TRUE(IsStored(members_[0]) && IsStored(members_[1]));
}

TEST_F(ParityAdoptionTest, CopiesTheMembersAfterAFailedTrialAndTriesAgain) {
  failing_ = true;
  Place(members_, 100, {1, 2, 3, 4, 5});
  Restart();
  EXPECT_EQ(ParityOf(100), 0u);
  EXPECT_GE(Holders(ChunkHandle(members_[1])).size(), 3u);
  failing_ = false;
  sim_.RunFor(absl::Minutes(2));
  EXPECT_TRUE(IsStored(members_[0]));
}

TEST_F(ParityAdoptionTest, IgnoresATrailerThatContradictsTheMetadata) {
  Place(members_, 100, all_);
  for (auto& [parity, trailer] : trailers_) trailer.mutable_pieces(2)->set_length_bytes(1);
  Restart();
  EXPECT_EQ(ParityOf(100), 0u);
  EXPECT_GE(Holders(ChunkHandle(members_[2])).size(), 3u);
}

}  // namespace
}  // namespace ballast::master
