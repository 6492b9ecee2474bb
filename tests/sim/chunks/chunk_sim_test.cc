// SPDX-License-Identifier: Apache-2.0
// The chunk plane under simulated faults. A fixed slice of seeds runs with the tests; more with
//   BALLAST_SIM_SEEDS=1000..2000 build/release/tests/chunk_sim_test
// and one seed, to look at a failure, with BALLAST_SIM_SEEDS=1234 (BALLAST_SIM_LOG=1: with what the
// processes log; BALLAST_SIM_TRACE=1: with every event).
#include <algorithm>
#include <iostream>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/base/log.h"
#include "common/routing/shard_router.h"
#include "gtest/gtest.h"
#include "tests/sim/chunks/chunk_cluster.h"
#include "tests/sim/chunks/chunk_faults.h"
#include "tests/sim/seeds.h"
#include "tests/support/scaled.h"

namespace ballast::testing {
namespace {

std::pair<uint64_t, uint64_t> Seeds() { return SimSeeds(1, Scaled(4, 40)); }

ChunkCluster::Profile ProfileOf(uint64_t seed, bool real_logs, size_t groups) {
  Rng rng(seed * 7919);
  ChunkCluster::Profile profile;
  profile.masters = seed % 4 == 3 ? 1 : 3;
  profile.groups = groups;
  profile.real_logs = real_logs;
  profile.servers = rng.Between(3, 7);
  profile.clients = rng.Between(1, 3);
  profile.shards = static_cast<uint32_t>(rng.Between(1, 8));
  profile.surplus_hold_intervals = rng.OneIn(3) ? 60 : 4;
  profile.capacity_bytes = rng.OneIn(3) ? 1 << 20 : 8 << 20;
  profile.packs = seed % 3 != 0;
  return profile;
}

struct Total {
  uint64_t puts = 0;
  uint64_t copies = 0;
  uint64_t acked = 0;
  uint64_t reads = 0;
  uint64_t removed = 0;
  uint64_t trimmed = 0;
  uint64_t deaths = 0;
  uint64_t moved = 0;
  uint64_t links = 0;
  uint64_t migrations = 0;
  std::map<std::string, uint64_t> faults;
};

// One whole life of a cluster. Returns its trace.
uint32_t Live(uint64_t seed, const ChunkCluster::Profile& profile, absl::Duration faults_for,
              std::string* violation, Total* total) {
  ChunkCluster cluster(seed, profile);
  if (seed % 4 == 1) {
    cluster.AwaitReports();  // of idle servers: no write gives occasion to ask
  }
  cluster.StartClients();
  cluster.StartMoving();
  cluster.RunFor(absl::Seconds(6));
  ChunkFaults faults(cluster, /*harsh=*/seed % 2 == 0);
  faults.Start();
  cluster.RunFor(faults_for);
  faults.Stop();
  cluster.RunFor(absl::Seconds(4));  // whoever is to die soon does
  cluster.Converge();
  *violation = cluster.violation();
  total->migrations += cluster.checker().log().migrations();
  total->puts += cluster.puts();
  total->copies += cluster.copies_done();
  total->acked += cluster.checker().counts().chunks_acked;
  total->reads += cluster.checker().counts().reads;
  total->removed += cluster.checker().counts().removed;
  total->trimmed += cluster.checker().counts().removed_by_trim;
  total->moved += cluster.checker().counts().moved;
  total->links += cluster.checker().counts().links;
  total->deaths += cluster.checker().counts().deaths;
  for (const auto& [kind, count] : faults.done()) {
    total->faults[kind] += count;
  }
  return cluster.trace_hash();
}

// Writes at master 0 that take handles of the shard until these have passed `mark`, and are given up.
void WritePast(ChunkCluster& cluster, ShardId shard, uint64_t mark) {
  using master::mlog::Command;
  using master::mlog::Result;
  master::Member& member = cluster.master(0)->member();
  const auto propose = [&](Command command) {
    command.set_shard(shard.value());
    std::optional<absl::StatusOr<Result>> result;
    member.proposer().Propose(std::move(command),
                              [&](absl::StatusOr<Result> r) { result = std::move(r); });
    if (!cluster.RunUntil([&] { return result.has_value(); }, absl::Minutes(1))) {
      CHECK(!cluster.violation().empty());
      return Result();
    }
    CHECK(result->ok() && (*result)->code() == 0) << result->status();
    return **result;
  };
  std::string key = "k";
  while (ShardOfKey(key, cluster.profile().shards) != shard) key += "k";
  Command open;
  open.mutable_open_session();
  const uint64_t session = propose(open).session_id();
  uint64_t passed = 0;
  for (uint64_t sequence = 1; passed <= mark && cluster.violation().empty(); ++sequence) {
    Command begin;
    begin.mutable_request()->set_session_id(session);
    begin.mutable_request()->set_sequence(sequence);
    begin.mutable_request()->set_first_incomplete(sequence);
    begin.mutable_begin_write()->set_key(key);
    begin.mutable_begin_write()->set_wanted_replicas(1);
    begin.mutable_begin_write()->set_required_replicas(1);
    begin.mutable_begin_write()->set_chunk_count(4);
    begin.mutable_begin_write()->set_expiry_ms(1000);
    passed = propose(begin).allocated().first_sequence();
  }
}

void LiveAll(uint64_t first, uint64_t last, bool real_logs, size_t groups = 1) {
  Total total;
  for (uint64_t seed = first; seed <= last; ++seed) {
    std::string violation;
    Live(seed, ProfileOf(seed, real_logs, groups), absl::Seconds(40), &violation, &total);
    ASSERT_EQ(violation, "") << "again: BALLAST_SIM_SEEDS=" << seed
                             << " build/release/tests/chunk_sim_test --gtest_filter='*."
                             << ::testing::UnitTest::GetInstance()->current_test_info()->name()
                             << "'";
  }
  std::cout << "seeds " << first << ".." << last << ": " << total.puts << " puts, " << total.copies
            << " copies and moves, " << total.acked << " chunks acknowledged, " << total.reads
            << " chunks read, " << total.removed << " removed, " << total.trimmed
            << " of them trimmed, " << total.moved << " moved by compaction, " << total.deaths
            << " servers declared dead, " << total.migrations << " shards migrated\n";
  for (const auto& [kind, count] : total.faults) {
    std::cout << "  " << count << " x " << kind << "\n";
  }
  if (first == last) return;  // a single run may do little
  const uint64_t seeds = last - first + 1;
  EXPECT_GT(total.puts, 5 * seeds) << "the runs were meant to do something";
  EXPECT_GT(total.removed, 2 * seeds);
  EXPECT_GE(total.migrations, (groups - 1) * seeds);
}

class ChunkSimTest : public ::testing::Test {
 protected:
  ChunkSimTest() { SetLogLevel(SimLogs() ? LogLevel::kInfo : LogLevel::kError); }
};

TEST_F(ChunkSimTest, KeepsItsPromisesUnderFaults) {
  const auto [first, last] = Seeds();
  LiveAll(first, last, /*real_logs=*/false);
}

TEST_F(ChunkSimTest, KeepsItsPromisesOnRealLogs) {
  const auto [first, last] = Seeds();
  LiveAll(first, last, /*real_logs=*/true);
}

TEST_F(ChunkSimTest, KeepsItsPromisesWithLinkedCopies) {
  const auto [first, last] = Seeds();
  Total total;
  for (uint64_t seed = first; seed <= last; ++seed) {
    ChunkCluster::Profile profile = ProfileOf(seed, /*real_logs=*/false, /*groups=*/1 + seed % 2);
    profile.links = true;
    std::string violation;
    Live(seed, profile, absl::Seconds(90), &violation, &total);
    ASSERT_EQ(violation, "");
  }
  EXPECT_GT(total.links, 0u);
}

TEST_F(ChunkSimTest, SeedsWithRareEvents) {
  // A disk fails while a trimmed replica is marked as deleted, and compaction removes it later.
  LiveAll(761, 761, /*real_logs=*/true);
  // A full disk cannot store its list of damaged chunks, one of which is then replaced.
  LiveAll(1258, 1258, /*real_logs=*/false, /*groups=*/3);
  // The leader relies on a replica that a master on an old copy has trimmed, and whose server refuses that master.
  LiveAll(1808, 1808, /*real_logs=*/false);
  // A shard leaves during a trim and returns, and the same replica is trimmed again.
  LiveAll(1485, 1485, /*real_logs=*/true, /*groups=*/2);
  // A member restarts from a snapshot of the whole log.
  LiveAll(1546, 1546, /*real_logs=*/true, /*groups=*/2);
  // The last record of a container is damaged, and nobody reads it.
  LiveAll(1750, 1750, /*real_logs=*/true, /*groups=*/2);
  // A master on an old copy of its directory trims a replica that the real leader later counts.
  LiveAll(2872, 2872, /*real_logs=*/false);
  // A receiver gives up an attempt whose InstallShard is applied nevertheless.
  LiveAll(2275, 2275, /*real_logs=*/false, /*groups=*/3);
}

// Writes, repairs, trims and deletes that one group began end when another one has the shard.
TEST_F(ChunkSimTest, KeepsItsPromisesWhileShardsMigrate) {
  const auto [first, last] = SimSeeds(1, Scaled(4, 20));
  LiveAll(first, last, /*real_logs=*/false, /*groups=*/3);
}

TEST_F(ChunkSimTest, KeepsItsPromisesWhileShardsMigrateOnRealLogs) {
  const auto [first, last] = SimSeeds(1, Scaled(4, 20));
  LiveAll(first, last, /*real_logs=*/true, /*groups=*/2);
}

// A master that was put back to an old copy of its folder gives up the writes that were under way
// then. They were committed since, and what was written after them says so, also when new writes
// have come as far, and after restarts.
TEST_F(ChunkSimTest, AnOldCopyOfAMastersFolderDeletesNothingThatIsNewer) {
  int copies = 0;
  for (uint64_t seed = 1; seed <= 12 && copies < static_cast<int>(Scaled(4, 12)); ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    ChunkCluster cluster(seed, {.masters = 1, .servers = 4, .shards = 2});
    const master::MasterMachine& log = cluster.checker().log().of_group(0);
    cluster.StartClients();
    ASSERT_TRUE(cluster.RunUntil([&] { return log.Count().chunks > 5 && log.Count().drafts > 0; },
                                 absl::Minutes(2)));
    const uint64_t entries = cluster.group_log()->committed();
    std::map<ShardId, uint64_t> marks;  // of shards with open writes
    log.ForEachShard([&](const master::Shard& shard) {
      if (shard.drafts().size() > 0) marks[shard.id()] = shard.allocated_mark();
    });
    // Each of them gets chunks that the copy does not know of.
    const auto newer = [&] {
      return std::all_of(marks.begin(), marks.end(), [&](const auto& mark) {
        const auto chunk = log.FindShard(mark.first)->chunks().FirstFrom(mark.second + 1);
        return chunk.has_value();
      });
    };
    cluster.RunFor(absl::Seconds(10));
    for (size_t i = 0; i < cluster.profile().clients; ++i) cluster.client(i).Stop();
    cluster.RunFor(absl::Seconds(20));
    ASSERT_EQ(cluster.violation(), "");
    if (!newer()) continue;
    ++copies;
    cluster.KillMaster(0);
    cluster.StartImpostor(0, ChunkCluster::Folder::kOld, entries);
    cluster.RunFor(absl::Seconds(3));  // servers report
    for (const auto& [shard, mark] : marks) {
      WritePast(cluster, shard, log.FindShard(shard)->allocated_mark());
    }
    for (int start = 0; start < 3; ++start) {
      if (start > 0) cluster.RestartImpostor(0);
      cluster.RunFor(absl::Milliseconds(2 * cluster.profile().draft_expiry_ms));
      ASSERT_EQ(cluster.violation(), "") << "start " << start;
    }
    cluster.EndImpostor(0);
    cluster.Converge();
    ASSERT_EQ(cluster.violation(), "");
  }
  EXPECT_GT(copies, 3) << "the runs were meant to do something";
}

TEST_F(ChunkSimTest, ClientsWriteAgainAfterTheirSessionsHaveExpired) {
  ChunkCluster::Profile profile;
  profile.shards = 1;
  ChunkCluster cluster(1, profile);
  for (int round = 0; round < 2; ++round) {
    const uint64_t puts = cluster.puts();
    cluster.StartClients();
    cluster.RunFor(absl::Seconds(10));
    cluster.Converge();
    ASSERT_EQ(cluster.violation(), "");
    EXPECT_GT(cluster.puts(), puts) << "round " << round;
    cluster.RunFor(absl::Milliseconds(3 * profile.session_idle_ms));
  }
}

TEST_F(ChunkSimTest, TheSameSeedIsTheSameRun) {
  for (const uint64_t seed : {uint64_t{3}, uint64_t{4}}) {
    for (const bool real_logs : {false, true}) {
      Total total;
      std::string violation;
      const ChunkCluster::Profile profile = ProfileOf(seed, real_logs, seed == 3 ? 2 : 1);
      const uint32_t once = Live(seed, profile, absl::Seconds(15), &violation, &total);
      const uint32_t again = Live(seed, profile, absl::Seconds(15), &violation, &total);
      EXPECT_EQ(once, again) << "seed " << seed;
    }
  }
}

}  // namespace
}  // namespace ballast::testing
