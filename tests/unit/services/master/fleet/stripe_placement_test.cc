// SPDX-License-Identifier: Apache-2.0

#include <map>
#include <set>

#include "common/base/byte_units.h"
#include "gtest/gtest.h"
#include "services/master/fleet/placement.h"

namespace ballast::master {
namespace {

// Stripes of six fragments. Space is counted in fragments.
class StripePlacementTest : public ::testing::Test {
 protected:
  void AddDisk(uint64_t capacity, const std::string& domain = "") {
    PlacementCandidate& disk = disks_.emplace_back();
    disk.server = ServerIndex(static_cast<uint32_t>(disks_.size()));
    disk.free_bytes = disk.capacity_bytes = capacity;
    disk.domain = domain;
  }
  // Checks the limits of each stripe, and takes its space. Returns how many were placed.
  size_t Store(uint32_t count, uint32_t per_domain = 6) {
    const Chains stripes = PlaceStripes(disks_, {count, 6, per_domain, 1}, rng_);
    for (const std::vector<ServerIndex>& stripe : stripes) {
      EXPECT_EQ(stripe.size(), 6u);
      EXPECT_EQ(std::set(stripe.begin(), stripe.end()).size(), 6u);
      std::map<std::string, uint32_t> in_domain;
      for (const ServerIndex server : stripe) {
        PlacementCandidate& disk = disks_.at(server.value() - 1);
        EXPECT_GT(disk.free_bytes--, 0u);
        EXPECT_LE(++in_domain[disk.domain], per_domain);
      }
    }
    return stripes.size();
  }
  static double Fill(const PlacementCandidate& disk) {
    return 1 - static_cast<double>(disk.free_bytes) / static_cast<double>(disk.capacity_bytes);
  }

  std::vector<PlacementCandidate> disks_;
  Rng rng_{1};
};

TEST_F(StripePlacementTest, RandomClustersNeverExceedALimitOfADiskOrADomain) {
  size_t placed = 0;
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    SCOPED_TRACE(seed);
    rng_ = Rng(seed);
    disks_.clear();
    for (uint64_t left = rng_.Between(5, 20); left > 0; --left) {
      AddDisk(rng_.OneIn(8) ? GiB(20000) : rng_.Below(20), std::to_string(rng_.Below(7)));
    }
    placed += Store(30, static_cast<uint32_t>(rng_.Between(1, 3)));
  }
  EXPECT_GT(placed, 500u);
}

TEST_F(StripePlacementTest, AStripeIsWholeOrNotPlaced) {
  for (const char* domain : {"a", "a", "a", "b", "b", "c"}) AddDisk(3, domain);
  EXPECT_EQ(Store(1, 2), 0u) << "five places";
  AddDisk(2, "c");
  for (const auto avoided : {&PlacementCandidate::avoid, &PlacementCandidate::avoid_machine}) {
    disks_.back().*avoided = true;
    EXPECT_EQ(Store(1, 2), 0u);
    disks_.back().*avoided = false;
  }
  EXPECT_EQ(Store(10, 2), 2u) << "then the last disk is full";
}

TEST_F(StripePlacementTest, EachDiskHoldsDataAndParityAlike) {
  for (int i = 0; i < 6; ++i) AddDisk(1000);
  std::map<ServerIndex, int> firsts;
  for (const auto& stripe : PlaceStripes(disks_, {600, 6, 6, 1}, rng_)) ++firsts[stripe.front()];
  for (const PlacementCandidate& disk : disks_) EXPECT_NEAR(firsts[disk.server], 100, 40);
}

TEST_F(StripePlacementTest, DisksOfMixedSizesFillAtTheSameRate) {
  for (const uint64_t size : {400, 400, 800, 800, 1000, 1000, 1200, 1200, 400}) AddDisk(size);
  ASSERT_EQ(Store(600), 600u);  // half of the space
  for (const PlacementCandidate& disk : disks_) EXPECT_NEAR(Fill(disk), 0.5, 0.06);
  EXPECT_GE(Store(1000), 590u);
}

TEST_F(StripePlacementTest, DisksAddedOneAtATimeBecomeFullTogether) {
  for (int i = 0; i < 6; ++i) AddDisk(800);
  for (const uint64_t size : {1000, 400, 800, 600}) {
    ASSERT_EQ(Store(100), 100u);
    AddDisk(size);
  }
  Store(10000);
  for (const PlacementCandidate& disk : disks_) EXPECT_GT(Fill(disk), 0.96) << disk.server.value();
}

TEST_F(StripePlacementTest, ADomainThatIsTooLargeLeavesTheOthersUsableToTheEnd) {
  for (int i = 0; i < 4; ++i) AddDisk(5000, "large");
  for (const char* domain : {"a", "a", "b", "b", "c", "c"}) AddDisk(200, domain);
  EXPECT_GE(Store(1000, 2), 295u) << "four fragments of each are on the small disks";
}

}  // namespace
}  // namespace ballast::master
