// SPDX-License-Identifier: Apache-2.0
// The replicated log under simulated faults. A fixed slice of seeds runs with the tests; more with
//   BALLAST_SIM_SEEDS=1000..2000 build/release/tests/raft_sim_test
// and one seed, to look at a failure, with BALLAST_SIM_SEEDS=1234 (BALLAST_SIM_LOG=1: with what the
//   members log).
#include <algorithm>
#include <iostream>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/log.h"
#include "common/types/error.h"
#include "gtest/gtest.h"
#include "tests/sim/raft/raft_cluster.h"
#include "tests/sim/seeds.h"
#include "tests/support/status_matchers.h"

namespace ballast::testing {
namespace {

using Role = ReplicatedLog::Role;

RaftCluster::Profile ProfileOf(uint64_t seed) {
  Rng rng(seed * 7919);
  RaftCluster::Profile profile;
  const size_t voters[] = {3, 3, 3, 5, 3, 1, 3, 5};
  profile.voters = voters[seed % 8];
  profile.delay_max = absl::Milliseconds(rng.Between(1, 12));
  profile.loss_per_mille = static_cast<uint32_t>(rng.Below(60));
  profile.duplicate_per_mille = static_cast<uint32_t>(rng.Below(60));
  profile.disk_jitter = absl::Milliseconds(rng.Between(1, 8));
  for (size_t i = 0; i < profile.voters; ++i) {
    profile.election_timeouts.push_back(absl::Milliseconds(rng.Between(80, 400)));
  }
  profile.snapshot_log_bytes = rng.Between(1500, 20000);
  profile.segment_bytes = rng.Between(1000, 10000);
  profile.trailing_entries_max = static_cast<uint32_t>(rng.OneIn(3) ? 0 : rng.Below(150));
  profile.inflight_entries_max = static_cast<uint32_t>(rng.Between(4, 200));
  profile.fetch_page_bytes = rng.Between(50, 2000);
  return profile;
}

class RaftSimTest : public ::testing::Test {
 protected:
  RaftSimTest() { SetLogLevel(SimLogs() ? LogLevel::kInfo : LogLevel::kError); }
};

TEST_F(RaftSimTest, NothingAcknowledgedIsLostUnderFaults) {
#ifdef BALLAST_RAFT_ASSERTS
  std::cout << "consensus core: built with assertions\n";
#else
  std::cout << "consensus core: the packaged build, without assertions\n";
#endif
  const auto [first, last] = SimSeeds(1, Scaled(16, 60));
  uint64_t acknowledged = 0;
  uint64_t reads = 0;
  uint64_t leaderships = 0;
  uint64_t installs = 0;
  for (uint64_t seed = first; seed <= last; ++seed) {
    RaftCluster cluster(seed, ProfileOf(seed));
    cluster.RunFaults(absl::Seconds(4), /*harsh=*/seed % 2 == 0);
    cluster.Converge();
    ASSERT_EQ(cluster.violation(), "") << "again: BALLAST_SIM_SEEDS=" << seed;
    acknowledged += cluster.acknowledged();
    reads += cluster.reads_served();
    leaderships += cluster.leaderships();
    installs += cluster.installs();
  }
  std::cout << "seeds " << first << ".." << last << ": " << acknowledged << " acknowledged, "
            << reads << " reads, " << leaderships << " leaderships, " << installs
            << " snapshots installed\n";
  if (first == last) return;  // a single run may do little
  EXPECT_GT(acknowledged, 100 * (last - first + 1)) << "the runs were meant to do something";
}

TEST_F(RaftSimTest, TheSameSeedIsTheSameRun) {
  for (const uint64_t seed : {uint64_t{3}, uint64_t{8}}) {
    uint32_t hashes[2] = {};
    for (uint32_t& hash : hashes) {
      RaftCluster cluster(seed, ProfileOf(seed));
      cluster.RunFaults(absl::Seconds(2), /*harsh=*/true);
      cluster.Converge();
      ASSERT_EQ(cluster.violation(), "");
      hash = cluster.trace_hash();
    }
    EXPECT_EQ(hashes[0], hashes[1]) << "seed " << seed;
  }
}

TEST_F(RaftSimTest, AFollowerFarBehindTakesTheSnapshotAndGoesOn) {
  RaftCluster::Profile profile;
  profile.trailing_entries_max = 0;
  RaftCluster cluster(1, profile);
  ASSERT_TRUE(cluster.ProposeUntilAcknowledged(5, absl::Seconds(10)));
  const size_t behind = (*cluster.Leader() + 1) % 3;
  cluster.Crash(behind);
  ASSERT_TRUE(cluster.ProposeUntilAcknowledged(300, absl::Seconds(60)));
  const uint64_t installs = cluster.installs();
  cluster.Start(behind);
  cluster.Converge();
  EXPECT_EQ(cluster.violation(), "");
  EXPECT_GT(cluster.installs(), installs);
  EXPECT_EQ(cluster.machine(behind).Fingerprint(), cluster.machine((behind + 1) % 3).Fingerprint());
}

TEST_F(RaftSimTest, AMemberThatFetchesASnapshotStillVotes) {
  RaftCluster::Profile profile;
  profile.trailing_entries_max = 0;
  profile.fetch_page_bytes = 3;  // hundreds of round trips
  profile.fetch_lease = absl::Seconds(60);
  RaftCluster cluster(2, profile);
  ASSERT_TRUE(cluster.ProposeUntilAcknowledged(5, absl::Seconds(10)));
  const size_t behind = (*cluster.Leader() + 1) % 3;
  const size_t third = (*cluster.Leader() + 2) % 3;
  cluster.Crash(behind);
  ASSERT_TRUE(cluster.ProposeUntilAcknowledged(300, absl::Seconds(60)));
  cluster.Start(behind);
  cluster.sim().RunFor(absl::Milliseconds(400));  // it is fetching now
  const size_t leader = *cluster.Leader();
  ASSERT_LT(cluster.log(behind)->state().applied, cluster.log(leader)->state().applied);
  cluster.Crash(leader);
  // Only the third and the one behind are left: a leader needs the vote of the latter.
  EXPECT_TRUE(cluster.sim().RunUntilTrue(
      [&] {
        return cluster.log(third)->state().leader == NodeId(static_cast<uint32_t>(third + 1));
      },
      absl::Seconds(5)));
  cluster.Start(leader);
  cluster.Converge();
  EXPECT_EQ(cluster.violation(), "");
}

// The other members of a group, played by the test.
struct ScriptedMembers final : RaftTransport {
  void Send(NodeId, std::string envelope) override {
    const RaftMessage message = DecodeRaftMessage(envelope).value();
    if (const auto* request = std::get_if<FetchRequest>(&message.body)) requested = *request;
  }
  void SetReceiver(Receiver next) override { receiver = std::move(next); }

  FetchRequest requested;  // the latest
  Receiver receiver;
};

// A new leader still has the entries of the snapshot that its predecessor is sending.
TEST_F(RaftSimTest, AFetchDoesNotOverwriteAnOwnSnapshotOfTheSameIndex) {
  RaftLogOptions options;
  options.cluster_id = "simulated";
  options.group = GroupId(1);
  options.self = NodeId(1);
  options.voters = {NodeId(1), NodeId(2), NodeId(3)};
  options.folder = "/log";
  options.trailing_entries_max = 0;
  options.segment_bytes = 4096;
  MemFileSystem fs;
  ASSERT_OK(RaftLog::Format(fs, options));
  VoterRecord voter(1);
  voter.entered = true;
  ASSERT_OK(RaftDisk::WriteVoter(fs, options.folder, voter));
  WalReplay formatted;
  ASSERT_OK(Wal::Read(fs, "/log/wal", {.cluster_id = options.cluster_id, .group = 1}, &formatted));

  SimScheduler sim(1);
  const auto owner = sim.MakeExecutor();
  const auto disk = sim.MakeExecutor();
  ScriptedMembers others;
  SetMachine machine;
  const auto log = RaftLog::Open(options, sim, *owner, *disk, *disk, fs, others, machine);
  ASSERT_OK(log);
  sim.RunFor(absl::Milliseconds(10));
  const auto receive = [&](uint32_t from, RaftMessage message) {
    message.incarnation = from;
    others.receiver(NodeId(from), EncodeRaftMessage(message));
    sim.RunFor(absl::Milliseconds(10));
  };
  const auto respond = [&](const std::string& file) {
    receive(2, RaftMessage::Of(FetchPage{.request = others.requested.request,
                                         .gone = false,
                                         .file_bytes = file.size(),
                                         .data = file}));
  };

  CoreMessage install;
  install.core.type = BALLAST_CRAFT_INSTALL;
  install.core.term = install.core.log_term = 2;
  install.core.log_index = 2;
  install.core.extra = 1;
  receive(2, RaftMessage::Of(install));
  const std::string image = "9 0 3";  // taken later than the manifest's index
  respond(EncodeManifest(
      {.id = {.index = 2, .term = 2},
       .cluster_id = options.cluster_id,
       .group = 1,
       .configuration = *formatted.log().At(1).payload,
       .files = {{.name = "group", .bytes = image.size(), .crc = ComputeCrc32c(image)}}}));
  ASSERT_EQ(others.requested.name, "group");

  CoreMessage append;
  append.core.type = BALLAST_CRAFT_APPEND;
  append.core.term = 3;
  append.core.log_index = append.core.log_term = 1;
  append.core.extra = 2;
  append.core.entry_count = 1;
  append.entries.push_back({.term = 2,
                            .type = EntryType::kCommand,
                            .payload = std::make_shared<const std::string>(SetMachine::Add(1))});
  receive(3, RaftMessage::Of(append));
  ASSERT_TRUE(machine.Has(1));
  absl::Status taken = absl::UnknownError("no response");
  (*log)->TakeSnapshot([&taken](absl::Status status) { taken = std::move(status); });
  sim.RunFor(absl::Milliseconds(10));
  ASSERT_OK(taken);

  respond(image);
  SetMachine stored;
  ASSERT_OK(RaftLog::ReadState(fs, options, stored));
  EXPECT_TRUE(stored.Has(1));
}

TEST_F(RaftSimTest, AnIsolatedLeaderAnswersNoReads) {
  RaftCluster cluster(3, RaftCluster::Profile{});
  ASSERT_TRUE(cluster.ProposeUntilAcknowledged(5, absl::Seconds(10)));
  const size_t old_leader = *cluster.Leader();
  cluster.sim().RunFor(absl::Milliseconds(50));
  cluster.Isolate(old_leader);
  std::optional<absl::Status> read;
  cluster.log(old_leader)->ReadBarrier([&](absl::Status status) { read = status; });
  ASSERT_TRUE(cluster.sim().RunUntilTrue([&] { return read.has_value(); }, absl::Seconds(5)));
  EXPECT_EQ(ReasonOf(*read), v1::REASON_NOT_LEADER);
  cluster.Converge();
  EXPECT_EQ(cluster.violation(), "");
}

TEST_F(RaftSimTest, LeadershipIsHandedOverWithoutATimeout) {
  RaftCluster cluster(4, RaftCluster::Profile{});
  ASSERT_TRUE(cluster.ProposeUntilAcknowledged(5, absl::Seconds(10)));
  const size_t old_leader = *cluster.Leader();
  cluster.sim().RunFor(absl::Milliseconds(50));
  cluster.log(old_leader)->TransferLeadership();
  EXPECT_TRUE(cluster.sim().RunUntilTrue(
      [&] { return cluster.Leader().has_value() && *cluster.Leader() != old_leader; },
      absl::Milliseconds(100)));
  cluster.Converge();
  EXPECT_EQ(cluster.violation(), "");
}

TEST_F(RaftSimTest, LeadershipIsHandedOverUnderLoadWithoutATimeout) {
  for (uint64_t seed = 1; seed <= Scaled(60, 300); ++seed) {
    RaftCluster cluster(seed, RaftCluster::Profile{});
    ASSERT_TRUE(cluster.ProposeUntilAcknowledged(5, absl::Seconds(10)));
    const size_t old_leader = *cluster.Leader();
    for (int i = 0; i < 200; ++i) {
      cluster.sim().At(absl::Milliseconds(i),
                       [&cluster, old_leader] { cluster.Propose(old_leader); });
    }
    cluster.sim().RunFor(absl::Milliseconds(50 + cluster.rng().Below(50)));
    cluster.log(old_leader)->TransferLeadership();
    ASSERT_TRUE(cluster.sim().RunUntilTrue(
        [&] { return cluster.Leader().has_value() && *cluster.Leader() != old_leader; },
        absl::Milliseconds(100)))
        << "seed " << seed;
    ASSERT_EQ(cluster.violation(), "");
  }
}

TEST_F(RaftSimTest, AFullDiskOfOneMemberStopsNobody) {
  RaftCluster cluster(6, RaftCluster::Profile{});
  ASSERT_TRUE(cluster.ProposeUntilAcknowledged(5, absl::Seconds(10)));
  const size_t leader = *cluster.Leader();
  for (const size_t full : {leader, (leader + 1) % 3}) {
    cluster.FillDisk(full, 0);
    ASSERT_TRUE(cluster.ProposeUntilAcknowledged(2000, absl::Seconds(60))) << "member " << full;
    EXPECT_EQ(cluster.violation(), "") << "a full disk is no failure";
    cluster.FreeDisk(full);
    cluster.Converge();
  }
  EXPECT_EQ(cluster.violation(), "");
}

TEST_F(RaftSimTest, EntriesTooLongForOneMessageArriveInSeveral) {
  RaftCluster::Profile profile;
  profile.segment_bytes = uint64_t{64} << 20;
  profile.snapshot_log_bytes = uint64_t{64} << 20;
  RaftCluster cluster(5, profile);
  ASSERT_TRUE(cluster.ProposeUntilAcknowledged(1, absl::Seconds(10)));
  for (int i = 0; i < 8; ++i) {
    cluster.Propose(*cluster.Leader(), 900 * 1000);
  }
  EXPECT_TRUE(
      cluster.sim().RunUntilTrue([&] { return cluster.acknowledged() >= 9; }, absl::Seconds(10)));
  cluster.Converge();
  EXPECT_EQ(cluster.violation(), "");
}

// --- folders that are new, lost or old ----------------------------------------------------------

TEST_F(RaftSimTest, ANewGroupBeginsWhenAllItsVotersAreThere) {
  RaftCluster cluster(7, RaftCluster::Profile{});
  cluster.Crash(1);
  cluster.sim().RunFor(absl::Seconds(5));
  EXPECT_FALSE(cluster.Leader().has_value());
  cluster.Start(1);
  EXPECT_TRUE(cluster.ProposeUntilAcknowledged(1, absl::Seconds(5)));
  cluster.Converge();
  EXPECT_EQ(cluster.violation(), "");
}

// The group's founder dies before all know of the founding.
TEST_F(RaftSimTest, AGroupIsFoundedWhoeverDiesMeanwhile) {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    RaftCluster cluster(seed, RaftCluster::Profile{});
    for (size_t member = 0; member < 3; ++member) {
      cluster.sim().At(absl::Milliseconds(cluster.rng().Below(12)), [&cluster, member] {
        if (cluster.Running(member)) {
          cluster.Crash(member);
        }
      });
    }
    cluster.sim().RunFor(absl::Milliseconds(20));
    cluster.Converge();
    ASSERT_EQ(cluster.violation(), "");
  }
}

// An entry is on two of three disks; one of them is lost, the other one's machine is down.
TEST_F(RaftSimTest, AVoterFormattedAnewDoesNotForgetForTheGroup) {
  RaftCluster cluster(8, RaftCluster::Profile{});
  ASSERT_TRUE(cluster.ProposeUntilAcknowledged(3, absl::Seconds(10)));
  const size_t leader = *cluster.Leader();
  const size_t lost = (leader + 1) % 3;
  const size_t lagging = (leader + 2) % 3;
  cluster.Isolate(lagging);
  ASSERT_TRUE(cluster.ProposeUntilAcknowledged(5, absl::Seconds(10)));
  ASSERT_TRUE(cluster.ReplaceDisk(lost));
  cluster.Crash(leader);
  cluster.HealNetwork();
  cluster.Start(lost);
  cluster.sim().RunFor(absl::Seconds(10));
  EXPECT_FALSE(cluster.Leader().has_value()) << "it would lack what was acknowledged";
  cluster.Converge();  // starts the old leader again
  EXPECT_EQ(cluster.violation(), "");
}

// One member has just begun to fetch a long snapshot when another one's disk is lost. The newcomer enters, and
// the leader dies before either of them has what only it and the lost disk held.
TEST_F(RaftSimTest, ANewcomerElectsNobodyWhoLacksWhatItsOldDiskHadUnderFaults) {
  int chances = 0;  // not where the newcomer was taken in only after the fetch
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    RaftCluster::Profile profile;
    profile.fetch_page_bytes = 10;
    RaftCluster cluster(seed, profile);
    ASSERT_TRUE(cluster.ProposeUntilAcknowledged(3, absl::Seconds(10)));
    const size_t leader = *cluster.Leader();
    const size_t lost = (leader + 1) % 3;
    const size_t lagging = (leader + 2) % 3;
    cluster.Isolate(lagging);
    ASSERT_TRUE(cluster.ProposeUntilAcknowledged(1000, absl::Seconds(60)));
    ASSERT_TRUE(cluster.ReplaceDisk(lost));
    cluster.HealNetwork();
    cluster.Start(lost);
    ASSERT_TRUE(cluster.sim().RunUntilTrue(
        [&] {
          return cluster.log(lost)->state().leader == NodeId(static_cast<uint32_t>(leader + 1));
        },
        absl::Seconds(10)));
    if (cluster.machine(lost).size() >= 1000 || cluster.machine(lagging).size() >= 1000) continue;
    ++chances;
    cluster.Crash(leader);
    cluster.sim().RunFor(absl::Seconds(10));
    ASSERT_EQ(cluster.violation(), "");
    cluster.Converge();
    ASSERT_EQ(cluster.violation(), "");
  }
  EXPECT_GT(chances, 0);
}

TEST_F(RaftSimTest, AVoterFormattedAnewComesBackByItself) {
  for (const uint64_t seed : {uint64_t{1}, uint64_t{2}, uint64_t{3}}) {
    RaftCluster::Profile profile;
    profile.voters = seed == 3 ? 5 : 3;
    RaftCluster cluster(seed, profile);
    ASSERT_TRUE(cluster.ProposeUntilAcknowledged(100, absl::Seconds(60)));
    const size_t leader = *cluster.Leader();
    for (const size_t member : {(leader + 1) % profile.voters, leader}) {
      ASSERT_TRUE(cluster.ReplaceDisk(member));
      ASSERT_TRUE(cluster.ProposeUntilAcknowledged(20, absl::Seconds(60))) << "the others go on";
      cluster.Start(member);
      cluster.Converge();
      ASSERT_EQ(cluster.violation(), "");
      cluster.sim().RunFor(absl::Milliseconds(50));  // its disk ends what it has to write
    }
  }
}

// A newcomer that is not whole yet has heard of a leader, which dies: it helps to elect the next.
TEST_F(RaftSimTest, ANewcomerVotesWhenTheLeaderItFollowedIsGone) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    RaftCluster cluster(seed, RaftCluster::Profile{});
    ASSERT_TRUE(cluster.ProposeUntilAcknowledged(200, absl::Seconds(60)));
    const size_t leader = *cluster.Leader();
    const size_t lost = (leader + 1) % 3;
    ASSERT_TRUE(cluster.ReplaceDisk(lost));
    ASSERT_TRUE(cluster.ProposeUntilAcknowledged(20, absl::Seconds(60)));
    cluster.Start(lost);
    ASSERT_TRUE(cluster.sim().RunUntilTrue(
        [&] {
          return cluster.log(lost)->state().leader == NodeId(static_cast<uint32_t>(leader + 1));
        },
        absl::Seconds(10)));
    ASSERT_FALSE(cluster.log(lost)->state().whole);
    cluster.Crash(leader);
    EXPECT_TRUE(cluster.ProposeUntilAcknowledged(5, absl::Seconds(30))) << "seed " << seed;
    cluster.Converge();
    ASSERT_EQ(cluster.violation(), "");
  }
}

TEST_F(RaftSimTest, ANewFolderInventsNothingWhileTheMajorityIsAway) {
  RaftCluster cluster(9, RaftCluster::Profile{});
  ASSERT_TRUE(cluster.ProposeUntilAcknowledged(5, absl::Seconds(10)));
  ASSERT_TRUE(cluster.ReplaceDisk(0));
  EXPECT_FALSE(cluster.ReplaceDisk(1)) << "two of three";
  cluster.Crash(1);
  cluster.Start(0);
  cluster.sim().RunFor(absl::Seconds(10));
  EXPECT_FALSE(cluster.Leader().has_value());
  EXPECT_EQ(cluster.machine(0).size(), 0u);
  cluster.Converge();
  EXPECT_EQ(cluster.violation(), "");
}

TEST_F(RaftSimTest, AMemberOnAnOldCopyOfItsDiskIsNoticed) {
  RaftCluster cluster(10, RaftCluster::Profile{});
  ASSERT_TRUE(cluster.ProposeUntilAcknowledged(5, absl::Seconds(10)));
  const size_t old = (*cluster.Leader() + 1) % 3;
  std::unique_ptr<MemFileSystem> copy = cluster.CopyDisk(old);
  ASSERT_TRUE(cluster.ProposeUntilAcknowledged(50, absl::Seconds(10)));
  cluster.sim().RunFor(absl::Milliseconds(50));
  cluster.ReturnTo(old, std::move(copy));
  EXPECT_TRUE(cluster.sim().RunUntilTrue([&] { return cluster.HasFailed(old); }, absl::Seconds(5)));
  cluster.Converge();  // starts it again, and it enters anew
  EXPECT_EQ(cluster.violation(), "");
}

// From the leader's death to the next acknowledgement, over many kills.
TEST_F(RaftSimTest, FailoverIsQuick) {
  std::vector<absl::Duration> gaps;
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    RaftCluster::Profile profile;
    profile.delay_max = absl::Milliseconds(1);
    RaftCluster cluster(seed, profile);
    for (int kill = 0; kill < 10; ++kill) {
      ASSERT_TRUE(cluster.ProposeUntilAcknowledged(3, absl::Seconds(10)));
      cluster.sim().RunFor(absl::Milliseconds(100));
      const size_t leader = *cluster.Leader();
      cluster.Crash(leader);
      const absl::Duration died = cluster.sim().SteadyNow().SinceOrigin();
      ASSERT_TRUE(cluster.ProposeUntilAcknowledged(1, absl::Seconds(10)));
      gaps.push_back(cluster.sim().SteadyNow().SinceOrigin() - died);
      cluster.Start(leader);
    }
    ASSERT_EQ(cluster.violation(), "");
  }
  std::sort(gaps.begin(), gaps.end());
  std::cout << "failover: median " << gaps[gaps.size() / 2] << ", longest " << gaps.back() << "\n";
  EXPECT_LT(gaps[gaps.size() / 2], absl::Milliseconds(350));
}

}  // namespace
}  // namespace ballast::testing
