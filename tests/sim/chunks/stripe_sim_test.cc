// SPDX-License-Identifier: Apache-2.0
// Erasure-coded chunks in the simulated cluster.
#include <algorithm>
#include <functional>
#include <iostream>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "gtest/gtest.h"
#include "tests/sim/chunks/chunk_cluster.h"
#include "tests/sim/chunks/chunk_faults.h"
#include "tests/sim/seeds.h"

namespace ballast::testing {
namespace {

constexpr size_t kParityMax = 2;  // of the profiles that ChangeProtectionAtRandom chooses

class StripeSimTest : public ::testing::Test {
 protected:
  StripeSimTest() { SetLogLevel(SimLogs() ? LogLevel::kInfo : LogLevel::kError); }

  static ChunkCluster::Profile CodedProfile(size_t servers, size_t zones) {
    ChunkCluster::Profile profile;
    profile.servers = servers;
    profile.zones = zones;
    profile.clients = 2;
    profile.capacity_bytes = MiB(32);
    profile.stripes = true;
    return profile;
  }

  // These runs are slow, so of a range in BALLAST_SIM_SEEDS only the first tenth is used.
  static std::pair<uint64_t, uint64_t> StripeSeeds(uint64_t count) {
    const auto [first, last] = SimSeeds(1, 10 * count);
    return {first, first + (last - first) / 10};
  }

  static std::string Again(uint64_t seed) {
    return absl::StrCat("again: BALLAST_SIM_SEEDS=", seed,
                        " build/release/tests/chunk_sim_test --gtest_filter='StripeSimTest.",
                        ::testing::UnitTest::GetInstance()->current_test_info()->name(), "'");
  }

  static size_t DisksLeft(const ChunkCluster& cluster) {
    size_t left = 0;
    for (size_t i = 0; i < cluster.server_count(); ++i) left += cluster.Lost(i) ? 0 : 1;
    return left;
  }

  using Totals = std::map<std::string, uint64_t>;

  static void RunSeeds(uint64_t first, uint64_t last, bool real_logs, size_t groups, bool bundles,
                       Totals& total, bool links = false) {
    for (uint64_t seed = first; seed <= last; ++seed) {
      Rng rng(seed * 7919);
      const size_t servers = rng.Between(5, 8);
      ChunkCluster::Profile profile = CodedProfile(servers, rng.OneIn(3) ? 8 : rng.Between(2, 4));
      profile.masters = seed % 4 == 3 ? 1 : 3;
      profile.groups = groups;
      profile.real_logs = real_logs;
      profile.shards = static_cast<uint32_t>(rng.Between(1, 4));
      profile.surplus_hold_intervals = rng.OneIn(3) ? 60 : 4;
      profile.packs = bundles ? seed % 3 != 0 : seed % 3 == 1;
      profile.bundles = bundles;
      profile.links = links;
      ChunkCluster cluster(seed, profile);
      const ChunkChecker::Counts& counts = cluster.checker().counts();
      ChangeProtectionAtRandom(cluster);
      cluster.StartClients();
      cluster.StartMoving();
      cluster.RunFor(absl::Seconds(bundles ? 20 : 10));
      total["conversions under faults"] -= counts.conversions;
      ChunkFaults faults(cluster, /*harsh=*/seed % 2 == 0);
      faults.Start();
      cluster.RunFor(absl::Seconds(50));
      faults.Stop();
      total["conversions under faults"] += counts.conversions;
      // A bundle keeps its parity until its members have as much redundancy in replicas.
      while (bundles && DisksLeft(cluster) <= kParityMax) cluster.AddServer();
      cluster.RunFor(absl::Seconds(4));
      cluster.Converge();
      ASSERT_EQ(cluster.violation(), "") << Again(seed);
      total["puts"] += cluster.puts();
      total["stripes written"] += counts.stripes_written;
      total["conversions"] += counts.conversions;
      total["links"] += counts.links;
      total["rebuilds"] += counts.rebuilds;
      total["bundles formed"] += counts.bundles_formed;
      total["bundles dissolved"] += counts.bundles_dissolved;
      total["pieces rebuilt"] += counts.pieces_rebuilt;
      total["shards migrated"] += cluster.checker().log().migrations();
      for (const auto& [kind, count] : faults.done()) total[kind] += count;
    }
  }

  static void RunUnderFaults(uint64_t seeds, bool real_logs, size_t groups, bool bundles = false) {
    const auto [first, last] = StripeSeeds(seeds);
    Totals total;
    ASSERT_NO_FATAL_FAILURE(RunSeeds(first, last, real_logs, groups, bundles, total));
    std::cout << "seeds " << first << ".." << last << ":\n";
    for (const auto& [kind, count] : total) std::cout << "  " << count << " x " << kind << "\n";
    if (last - first + 1 < seeds) return;  // a single run may lack any of these
    const auto of_stripes = {"stripes written", "conversions under faults", "rebuilds"};
    const auto of_bundles = {"bundles formed", "bundles dissolved", "pieces rebuilt"};
    for (const char* kind : bundles ? of_bundles : of_stripes) {
      EXPECT_GT(total[kind], 0u) << kind;
    }
    EXPECT_GE(total["shards migrated"], (groups - 1) * seeds);
  }

  // Leaves the cluster at rest, with at least two stripes or bundles of this profile.
  static void Fill(ChunkCluster& cluster, ErasureProfile profile) {
    v1::Protection protection;
    protection.set_failures(profile.parity);
    protection.set_mode(v1::ERASURE_MODE_FIXED);
    profile.CopyTo(protection);
    cluster.shardctl().SetProtection(protection);
    for (size_t i = 0; i < cluster.profile().clients; ++i) cluster.client(i).FollowPolicyOnly();
    const auto count = [&cluster] {
      const ChunkChecker& checker = cluster.checker();
      return (cluster.profile().bundles ? checker.LoggedBundles() : checker.LoggedStripes()).size();
    };
    for (int round = 0; round < 30 && count() < 2; ++round) {
      cluster.StartClients();
      cluster.RunFor(absl::Seconds(8));
      cluster.Converge();
    }
    ASSERT_EQ(cluster.violation(), "");
    ASSERT_GE(count(), 2u);
    cluster.checker().OnFault();
  }

  // The first server with a sound replica; server_count() if there is none.
  static size_t HolderOf(ChunkCluster& cluster, ChunkHandle handle) {
    const std::vector<DiskId> disks = cluster.checker().SoundOn(handle);
    size_t number = 0;
    while (number < cluster.server_count() &&
           std::ranges::count(disks, cluster.disk_id(number)) == 0) {
      ++number;
    }
    return number;
  }

  static void Await(ChunkCluster& cluster, const std::string& what, absl::Duration limit,
                    const std::function<bool()>& done) {
    if (!cluster.RunUntil(done, limit)) cluster.checker().Violate("I7: timed out: " + what);
  }
};

TEST_F(StripeSimTest, KeepsItsPromisesWithLinkedCopies) {
  const auto [first, last] = StripeSeeds(Scaled(1, 6));
  Totals total;
  ASSERT_NO_FATAL_FAILURE(
      RunSeeds(first, last, /*real_logs=*/false, 1, /*bundles=*/false, total, /*links=*/true));
  EXPECT_GT(total["links"], 0u);
}

TEST_F(StripeSimTest, KeepsItsPromisesWhileClassesAndLabelsChange) {
  const auto [first, last] = StripeSeeds(Scaled(2, 8));
  for (uint64_t seed = first; seed <= last; ++seed) {
    ChunkCluster::Profile profile = CodedProfile(/*servers=*/9, /*zones=*/3);
    profile.capacity_bytes = MiB(64);
    profile.groups = seed % 3 == 0 ? 2 : 1;
    profile.bundles = profile.packs = seed % 2 == 0;
    profile.surplus_hold_intervals = 4;
    profile.classes = true;
    ChunkCluster cluster(seed, profile);
    cluster.AwaitReports();
    LabelEvenly(cluster);
    ChangeProtectionAtRandom(cluster);
    for (int i = 0; i < 6; ++i) ChangeClassAtRandom(cluster);
    for (size_t i = 0; i < profile.clients; ++i) {
      cluster.client(i).FollowPolicyOnly();
      cluster.client(i).SetAmend(std::bind_front(NameClassAtRandom, std::ref(cluster.rng())));
    }
    cluster.StartClients();
    cluster.RunFor(absl::Seconds(10));
    ChunkFaults faults(cluster, /*harsh=*/seed % 4 < 2);
    faults.Start();
    cluster.RunFor(absl::Seconds(50));
    faults.Stop();
    for (size_t i = 0, count = cluster.server_count(); i < count; ++i) {
      if (cluster.Lost(i)) cluster.AddServerIn(i % profile.zones);
    }
    cluster.Converge(/*when_up=*/[&cluster] { LabelEvenly(cluster); });
    ASSERT_EQ(cluster.violation(), "") << Again(seed);
    EXPECT_GT(cluster.puts(), 0u);
  }
}

TEST_F(StripeSimTest, KeepsItsPromisesUnderFaults) {
  RunUnderFaults(/*seeds=*/Scaled(4, 12), /*real_logs=*/false, /*groups=*/1);
}

// A fragment is reported so late that its location is dropped, and a sibling is rebuilt beside it.
TEST_F(StripeSimTest, SeparatesFragmentsThatMeetAfterALateReport) {
  Totals total;
  RunSeeds(1036, 1036, /*real_logs=*/false, /*groups=*/1, /*bundles=*/false, total);
}

TEST_F(StripeSimTest, KeepsItsPromisesWhileShardsMigrate) {
  RunUnderFaults(/*seeds=*/Scaled(2, 5), /*real_logs=*/false, /*groups=*/2);
}

TEST_F(StripeSimTest, KeepsItsPromisesOnRealLogs) {
  RunUnderFaults(/*seeds=*/4, /*real_logs=*/true, /*groups=*/1);
}

TEST_F(StripeSimTest, KeepsItsPromisesWithBundles) {
  RunUnderFaults(/*seeds=*/Scaled(2, 20), /*real_logs=*/false, /*groups=*/1, /*bundles=*/true);
}

TEST_F(StripeSimTest, KeepsItsPromisesWithBundlesWhileShardsMigrate) {
  RunUnderFaults(/*seeds=*/Scaled(2, 10), /*real_logs=*/true, /*groups=*/2, /*bundles=*/true);
}

// Two disks are replaced at once. Then a drain leaves too few disks, so it must shorten the bundles.
TEST_F(StripeSimTest, KeepsItsPromisesWithBundlesWhileDisksAreReplacedAndRemoved) {
  const auto [first, last] = StripeSeeds(1);
  for (uint64_t seed = first; seed <= last; ++seed) {
    ChunkCluster::Profile profile = CodedProfile(6, 8);
    profile.shards = 1;
    profile.bundles = profile.packs = true;
    ChunkCluster cluster(seed, profile);
    ASSERT_NO_FATAL_FAILURE(Fill(cluster, {4, 2})) << Again(seed);
    ChunkChecker& checker = cluster.checker();
    for (const size_t server : {0, 1}) {
      cluster.AddServer();
      cluster.LoseServer(server);
    }
    cluster.RunFor(absl::Seconds(25));
    cluster.Converge();
    cluster.SetDraining(2, true);
    Await(cluster, "the drain does not end", absl::Minutes(10),
          [&] { return checker.ChunksOn(cluster.disk_id(2)).empty(); });
    cluster.LoseServer(2);
    Await(cluster, "no shorter bundle is formed", absl::Minutes(10),
          [&] { return !checker.LoggedBundles().empty(); });
    cluster.Converge();
    ASSERT_EQ(cluster.violation(), "") << Again(seed);
    EXPECT_GT(checker.counts().pieces_rebuilt, 0u) << Again(seed);
  }
}

// The stripe has k+m files throughout, and the surplus one is not trimmed in this time.
TEST_F(StripeSimTest, KeepsItsPromisesWithOneFragmentDoubledAndOneLost) {
  const auto [first, last] = StripeSeeds(2);
  for (uint64_t seed = first; seed <= last; ++seed) {
    ChunkCluster::Profile profile = CodedProfile(6, 6);
    profile.masters = 1;
    ChunkCluster cluster(seed, profile);
    ASSERT_NO_FATAL_FAILURE(Fill(cluster, {2, 2})) << Again(seed);
    cluster.KillMaster(0);
    cluster.SetSurplusHold(0, 100'000);
    cluster.StartMaster(0);
    ChunkChecker& checker = cluster.checker();
    const std::vector<ChunkHandle> stripe = checker.LoggedStripes().front();
    master::CopyTask copy;
    copy.handle = stripe[0];
    const DiskId added = cluster.disk_id(cluster.AddServer());
    for (int tries = 0; tries < 20 && checker.SoundOn(stripe[0]).size() < 2; ++tries) {
      cluster.RunFor(absl::Seconds(3));
      copy.target = checker.ServerOn(added);
      cluster.master(0)->OfferCopy(copy, [](const absl::Status&) {});
    }
    ASSERT_EQ(checker.SoundOn(stripe[0]).size(), 2u) << Again(seed);
    cluster.LoseServer(HolderOf(cluster, stripe[1]));
    Await(cluster, "the lost fragment is not rebuilt", absl::Minutes(3),
          [&] { return !checker.SoundOn(stripe[1]).empty(); });
    ASSERT_EQ(cluster.violation(), "") << Again(seed);
    EXPECT_EQ(checker.SoundOn(stripe[0]).size(), 2u) << Again(seed);
  }
}

// Each round loses as many disks as the stripe has parity, and adds as many empty ones.
TEST_F(StripeSimTest, KeepsItsPromisesUntilNoOriginalFragmentIsLeft) {
  const auto [first, last] = StripeSeeds(2);
  for (uint64_t seed = first; seed <= last; ++seed) {
    const ErasureProfile code = seed % 2 == 0 ? ErasureProfile{2, 1} : ErasureProfile{4, 2};
    ChunkCluster cluster(seed, CodedProfile(code.fragments(), 3));
    ASSERT_NO_FATAL_FAILURE(Fill(cluster, code)) << Again(seed);
    const size_t stripes = cluster.checker().LoggedStripes().size();
    for (size_t lost = 0; lost < code.fragments();) {
      for (uint32_t i = 0; i < code.parity; ++i) cluster.AddServer();
      cluster.Converge();
      for (uint32_t i = 0; i < code.parity; ++i) cluster.LoseServer(lost++);
      cluster.RunFor(absl::Seconds(25));
      cluster.Converge();
      ASSERT_EQ(cluster.violation(), "") << Again(seed);
    }
    EXPECT_EQ(cluster.checker().LoggedStripes().size(), stripes) << Again(seed);
    EXPECT_GE(cluster.checker().counts().rebuilds, stripes * code.parity) << Again(seed);
  }
}

// The first drain moves fragments. The second leaves too few disks, so it must shorten the stripes.
TEST_F(StripeSimTest, KeepsItsPromisesWhileTheClusterShrinksAndGrows) {
  const auto [first, last] = StripeSeeds(1);
  for (uint64_t seed = first; seed <= last; ++seed) {
    ChunkCluster::Profile profile = CodedProfile(7, 7);
    profile.capacity_bytes = MiB(6);
    ChunkCluster cluster(seed, profile);
    ASSERT_NO_FATAL_FAILURE(Fill(cluster, {4, 2})) << Again(seed);
    ChunkChecker& checker = cluster.checker();
    const auto is_empty = [&](size_t server) {
      return checker.ChunksOn(cluster.disk_id(server)).empty();
    };
    for (const size_t server : {0, 1}) {
      cluster.SetDraining(server, true);
      Await(cluster, "the drain does not end", absl::Minutes(10), [&] { return is_empty(server); });
      cluster.LoseServer(server);
      cluster.Converge();
      ASSERT_EQ(cluster.violation(), "") << Again(seed);
      EXPECT_EQ(checker.LoggedStripes().front().size(), 6 - server) << Again(seed);
    }
    EXPECT_EQ(checker.counts().rebuilds, 0u) << Again(seed);
    cluster.AddServer();
    cluster.Converge();
    const size_t added = cluster.AddServer();
    cluster.RunFor(absl::Seconds(5));
    cluster.AskRebalance(true);
    Await(cluster, "rebalancing does not fill a new disk", absl::Minutes(10),
          [&] { return !is_empty(added); });
    cluster.Converge();
    ASSERT_EQ(cluster.violation(), "") << Again(seed);
    EXPECT_EQ(checker.LoggedStripes().front().size(), 6u) << Again(seed);
  }
}

// Two disks in each of three zones hold a 4+2 stripe. New zones allow one fragment in each.
TEST_F(StripeSimTest, KeepsItsPromisesWhenZonesAreAdded) {
  const auto [first, last] = StripeSeeds(1);
  for (uint64_t seed = first; seed <= last; ++seed) {
    ChunkCluster cluster(seed, CodedProfile(6, 3));
    ASSERT_NO_FATAL_FAILURE(Fill(cluster, {4, 2})) << Again(seed);
    const auto stripes = cluster.checker().LoggedStripes();
    for (const size_t zone : {3, 4, 5}) cluster.AddServerIn(zone);
    cluster.Converge();
    ASSERT_EQ(cluster.violation(), "") << Again(seed);
    EXPECT_EQ(cluster.checker().LoggedStripes(), stripes)
        << "moved, not converted; " << Again(seed);
  }
}

// No disk can take the fragments of a dead one, and nobody removes it.
TEST_F(StripeSimTest, KeepsItsPromisesDuringALongOutage) {
  const auto [first, last] = StripeSeeds(1);
  for (uint64_t seed = first; seed <= last; ++seed) {
    ChunkCluster::Profile profile = CodedProfile(6, 6);
    profile.masters = 1;
    ChunkCluster cluster(seed, profile);
    ASSERT_NO_FATAL_FAILURE(Fill(cluster, {4, 2})) << Again(seed);
    ChunkChecker& checker = cluster.checker();
    const uint64_t converted = checker.counts().conversions + checker.LoggedStripes().size();
    cluster.KillServer(seed % 6, /*power_loss=*/true);
    cluster.RunFor(absl::Minutes(5));
    EXPECT_EQ(checker.LoggedStripes().front().size(), 6u) << Again(seed);
    Await(cluster, "the stripes are not shortened", absl::Hours(1),
          [&] { return checker.counts().conversions >= converted; });
    ASSERT_EQ(cluster.violation(), "") << Again(seed);
    EXPECT_EQ(checker.LoggedStripes().front().size(), 5u) << Again(seed);
    cluster.Converge();
    ASSERT_EQ(cluster.violation(), "") << Again(seed);
  }
}

// Two fragments of a 2+2 stripe are away and one is damaged, across a change of leader and of policy.
TEST_F(StripeSimTest, KeepsItsPromisesWhileTooFewFragmentsCanBeRead) {
  const auto [first, last] = StripeSeeds(2);
  for (uint64_t seed = first; seed <= last; ++seed) {
    ChunkCluster cluster(seed, CodedProfile(7, 7));
    ASSERT_NO_FATAL_FAILURE(Fill(cluster, {2, 2})) << Again(seed);
    ChunkChecker& checker = cluster.checker();
    std::vector<ChunkHandle> stripe = checker.LoggedStripes().front();
    std::rotate(stripe.begin(), stripe.begin() + static_cast<int>(seed % 4), stripe.end());
    cluster.KillServer(HolderOf(cluster, stripe[0]), /*power_loss=*/true);
    cluster.KillServer(HolderOf(cluster, stripe[1]), /*power_loss=*/true);
    const size_t damaged = HolderOf(cluster, stripe[2]);
    const std::string path = chunkserver::StoreLayout(SimChunkServer::kFolder).ChunkFile(stripe[2]);
    ASSERT_TRUE(cluster.disk(damaged).FlipBit(path, chunkserver::kChunkPrefixBytes, 0).ok());
    checker.OnRot(cluster.disk_id(damaged), stripe[2]);
    cluster.RunFor(absl::Seconds(90));
    v1::Protection replicas;
    replicas.set_failures(2);
    cluster.shardctl().SetProtection(replicas);
    cluster.group_of(0).ForceElection();
    cluster.RunFor(absl::Seconds(120));
    ASSERT_EQ(cluster.violation(), "") << Again(seed);
    EXPECT_TRUE(checker.log().StoredChunk(stripe[3]).has_value()) << Again(seed);
    EXPECT_TRUE(cluster.disk(damaged).FileSize(path).ok()) << Again(seed);
    cluster.Converge();
    ASSERT_EQ(cluster.violation(), "") << Again(seed);
    EXPECT_TRUE(checker.LoggedStripes().empty()) << Again(seed);
  }
}

}  // namespace
}  // namespace ballast::testing
