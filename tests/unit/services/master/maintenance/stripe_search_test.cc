// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/erasure/stripe_search.h"

#include "common/types/chunks/stripe.h"
#include "gtest/gtest.h"
#include "services/master/migrations/unlabelled_stripes.h"

namespace ballast::master {
namespace {

// Chunks of 1 MiB as 2+1, whose fragments have no labels.
class StripeSearchTest : public ::testing::Test {
 protected:
  void Lose(uint64_t sequence, uint32_t content) {
    const uint32_t crc32c = CombineFragments({{2, 1}, MiB(1)}, {content, content + 1});
    lost_[sequence] = {{MiB(1), Crc32c{crc32c}, 3}, 0};
  }
  void Store(uint64_t first, uint32_t content) {
    for (uint32_t i = 0; i < 3; ++i) {
      strays_[first + i] = {KiB(512), content + i, {ServerIndex(i + 1)}};
    }
  }
  std::map<uint64_t, uint64_t> FirstFragmentsByChunk() const {
    std::map<uint64_t, uint64_t> found;
    auto commands = PlanAdoptions(ShardId(7), lost_, strays_);
    AddUnlabelledAdoptions(ShardId(7), lost_, strays_, commands);
    for (const auto& command : commands) {
      found[ChunkHandle(command.convert_chunk().handle()).sequence()] =
          command.convert_chunk().stripe().layout().first_fragment();
    }
    return found;
  }

  std::map<uint64_t, LostChunk> lost_;
  std::map<uint64_t, Stray> strays_;
};

TEST_F(StripeSearchTest, AChunkGetsTheStripeWithItsChecksum) {
  Lose(1, 100);
  Lose(2, 200);
  Store(10, 300);
  Store(14, 100);
  EXPECT_EQ(FirstFragmentsByChunk(), (std::map<uint64_t, uint64_t>{{1, 14}}));
}

TEST_F(StripeSearchTest, OneStripeForTwoChunksWithOneChecksumGoesToNeither) {
  Lose(1, 100);
  Lose(2, 100);
  Store(10, 100);
  EXPECT_TRUE(FirstFragmentsByChunk().empty());
  Store(14, 100);
  EXPECT_EQ(FirstFragmentsByChunk().size(), 2U);
}

TEST_F(StripeSearchTest, FragmentsThatAnotherStrayFollowsAreNotFromAConversion) {
  Lose(1, 100);
  Store(10, 100);
  strays_[13] = {1000, 7, {ServerIndex(1)}};
  EXPECT_TRUE(FirstFragmentsByChunk().empty());
}

TEST_F(StripeSearchTest, AMatchThatCouldBeChanceIsNotUsed) {
  Lose(1, 100);
  Store(1000, 100);
  for (uint32_t i = 1; i <= 210; ++i) {
    Lose(1 + i, 10'000 + 8 * i);
    Store(1000 + uint64_t{4} * i, 20'000 + 8 * i);
  }
  EXPECT_TRUE(FirstFragmentsByChunk().empty());
}

}  // namespace
}  // namespace ballast::master
