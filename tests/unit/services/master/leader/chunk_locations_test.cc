// SPDX-License-Identifier: Apache-2.0

#include "common/types/chunks/stripe.h"
#include "common/types/ids.h"
#include "gtest/gtest.h"
#include "services/master/leader/objects/object_reads.h"
#include "services/master/metadata/chunks/bundle_table.h"
#include "tests/unit/services/master/leader/fake_placement_view.h"

namespace ballast::master {
namespace {

// Chunk i is on server i. Chunks 1 to 6 are a bundle, and 2 and 7 are compressed.
class ChunkLocationsTest : public ::testing::Test {
 protected:
  static constexpr ReaderAbilities kPlain{false, false};
  static constexpr ReaderAbilities kStripes{true, false};
  static constexpr ReaderAbilities kCurrent{true, true};

  ChunkLocationsTest() {
    for (uint32_t i = 1; i <= 7; ++i) {
      table_.Insert(
          i, {.length_bytes = i < 5 ? 100u : 188u, .crc32c = Crc32c{i}, .wanted_replicas = 1},
          {ServerIndex(i)});
      if (i == 2 || i == 7) table_.SetContent(i, {900, Crc32c{99}});
    }
    table_.SetBundle({5, {4, 2}, {1, 2, 3, 4}});
  }
  static ChunkHandle Handle(uint64_t sequence) { return {ShardId(3), sequence}; }
  template <typename Locations>
  static std::string Indexes(const Locations& servers) {
    std::string out;
    for (const v1::ReplicaLocation& server : servers) absl::StrAppend(&out, server.server_index());
    return out;
  }
  v1::ChunkInfo Locate(uint64_t sequence, ReaderAbilities reader) {
    v1::ChunkInfo info;
    LocateChunk(table_, Handle(sequence), view_, reader, info);
    return info;
  }

  ChunkTable table_;
  FakePlacementView view_;
};

TEST_F(ChunkLocationsTest, OnlyAReaderThatDecompressesGetsACompressedChunksHandle) {
  for (const uint64_t sequence : {2, 7}) {
    for (const ReaderAbilities reader : {kPlain, kStripes, kCurrent}) {
      const v1::ChunkInfo info = Locate(sequence, reader);
      EXPECT_EQ(IsView(ChunkHandle(info.handle())), !reader.with_content);
      EXPECT_EQ(info.has_stored(), reader.with_content);
      EXPECT_EQ(info.length_bytes(), 900u);
      EXPECT_EQ(info.crc32c(), 99u);
      EXPECT_EQ(info.replicas(0).server_index(), sequence);
    }
  }
}

TEST_F(ChunkLocationsTest, AHealthyMemberIsReadFromItsHolder) {
  EXPECT_EQ(Indexes(Locate(1, kPlain).replicas()), "123");
  EXPECT_EQ(Indexes(Locate(1, kStripes).replicas()), "1");
  EXPECT_EQ(Indexes(Locate(1, kCurrent).replicas()), "1");
  EXPECT_EQ(Indexes(Locate(1, kCurrent).assemblers()), "23");
}

TEST_F(ChunkLocationsTest, AMemberOnADoubtedServerKeepsItsHandleAndIsAssembledElsewhere) {
  view_.doubted = {1};
  EXPECT_EQ(Indexes(Locate(1, kPlain).replicas()), "231");
  const v1::ChunkInfo info = Locate(1, kStripes);
  EXPECT_EQ(info.handle(), Handle(1).value());
  EXPECT_FALSE(info.has_stripe());
  EXPECT_EQ(Indexes(info.replicas()), "231");
}

TEST_F(ChunkLocationsTest, AMemberHasServersAsLongAsItCanBeDecoded) {
  view_.unreadable = {1, 3};
  EXPECT_EQ(Indexes(Locate(1, kPlain).replicas()), "2456");
  view_.unreadable.insert(6);
  EXPECT_EQ(Indexes(Locate(1, kPlain).replicas()), "");
  EXPECT_EQ(Indexes(Locate(4, kStripes).replicas()), "4");
}

TEST_F(ChunkLocationsTest, AnAssemblerLearnsAllReplicasAndWhichAreDoubted) {
  view_.doubted = {1, 7};
  const v1::Stripe stripe = DescribeForAssembler(table_, Handle(1), true, view_).value();
  EXPECT_TRUE(ValidateStripe(stripe).ok());
  EXPECT_EQ(Indexes(stripe.fragments(0).replicas()), "1");
  ASSERT_EQ(stripe.doubted_servers_size(), 1);
  EXPECT_EQ(stripe.doubted_servers(0), 1u);
}

TEST_F(ChunkLocationsTest, AReplicatedChunkIsDescribedOnlyForAView) {
  EXPECT_FALSE(DescribeForAssembler(table_, ViewOf(Handle(2)), false, view_).ok());
  EXPECT_FALSE(DescribeForAssembler(table_, Handle(7), false, view_).ok());
  EXPECT_TRUE(DescribeForAssembler(table_, Handle(7), true, view_).value().has_content());
}

}  // namespace
}  // namespace ballast::master
