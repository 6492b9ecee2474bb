// SPDX-License-Identifier: Apache-2.0
// Takes `ballast status` at its word: after passing faults, reads what it claims, writes more, destroys
// that much without waiting for repair, and reads everything. The metadata is on machines of its own, so the
// claim is that of the chunks alone.
#include <iostream>
#include <numeric>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/health/redundancy_rules.h"
#include "common/base/log.h"
#include "gtest/gtest.h"
#include "tests/sim/chunks/chunk_cluster.h"
#include "tests/sim/seeds.h"

namespace ballast::testing {
namespace {

class ClaimRun {
 public:
  ClaimRun(uint64_t seed, const ChunkCluster::Profile& profile) : cluster_(seed, profile) {
    cluster_.network().profile().stragglers = false;
    for (size_t i = 0; i < profile.clients; ++i) {
      cluster_.client(i).FollowPolicyOnly();
      cluster_.client(i).SetAmend([this](MasterRequest& request) { Avoid(request); });
    }
  }

  // Returns the number of disks that it destroyed.
  size_t Run() {
    cluster_.AwaitReports();
    cluster_.StartClients();
    cluster_.RunFor(absl::Seconds(3));
    StartOperation();
    for (uint64_t faults = rng().Between(1, 3); faults > 0; --faults) PassingFault();
    client::Redundancy claim = Claim();
    const bool waits_for_health = rng().OneIn(2);
    for (;; claim = Claim()) {
      for (int polls = 0; polls < 300; ++polls, claim = Claim()) {
        if (claim.directory_losses > 0u && !(waits_for_health && claim.degraded)) break;
        cluster_.RunFor(absl::Milliseconds(100));
      }
      cluster_.Trace("status: " + claim.text);
      if (WriteUnlessAFaultShows()) break;
    }
    const bool machines = claim.machine_losses > 0u && rng().OneIn(2);
    const std::vector<size_t> victims =
        Draw(machines ? *claim.machine_losses : claim.directory_losses.value_or(0), machines);
    cluster_.checker().ExcuseUnclaimed();
    for (const size_t server : victims) cluster_.LoseServer(server);
    for (const size_t server : victims) cluster_.AddServerIn(server % cluster_.profile().zones);
    cluster_.Converge();
    return victims.size();
  }
  const std::string& violation() const { return cluster_.violation(); }

 private:
  Rng& rng() { return cluster_.rng(); }

  // The leader may learn of a fault after it has ended: a server misses its heartbeat while it
  // reconnects, or a writer's report is late. The claim could not include that, and is read again.
  bool WriteUnlessAFaultShows() {
    const std::set<ServerIndex> known = FailingServers();
    const auto shows = [&] { return !absl::c_includes(known, FailingServers()); };
    const uint64_t puts = cluster_.puts() + rng().Between(1, 4);
    cluster_.RunUntil([&] { return cluster_.puts() >= puts || shows(); }, absl::Minutes(1));
    return !shows();
  }

  // As the leader sees them.
  std::set<ServerIndex> FailingServers() {
    std::set<ServerIndex> failing;
    const master::Leader* const leader =
        cluster_.master(cluster_.group_of(0).leader().value_or(0))->member().leader();
    if (leader == nullptr) return failing;
    for (const v1::RegisteredServer& entry : cluster_.shardctl().registry().servers()) {
      const ServerIndex server(entry.server_index());
      if (leader->fleet.liveness.state(server) == master::LivenessState::kSuspect ||
          leader->safety.FailsWrites(server, leader->Now())) {
        failing.insert(server);
      }
    }
    return failing;
  }

  // The servers of `count` machines, or so many servers.
  std::vector<size_t> Draw(size_t count, bool machines) {
    const size_t units = machines ? cluster_.profile().zones : cluster_.server_count();
    std::set<size_t> drawn;
    while (drawn.size() < count) drawn.insert(rng().Below(units));
    std::vector<size_t> servers(cluster_.server_count());
    std::iota(servers.begin(), servers.end(), 0);
    std::erase_if(servers, [&](size_t server) { return !drawn.contains(server % units); });
    return servers;
  }

  void StartOperation() {
    if (cluster_.profile().stripes) {
      v1::Protection protection;
      protection.set_failures(cluster_.profile().replicas - 1);
      protection.set_mode(v1::ERASURE_MODE_AUTO);
      if (cluster_.profile().bundles) {  // in three zones, the automatic profile is replicas
        protection.set_mode(v1::ERASURE_MODE_FIXED);
        ErasureProfile{4, 2}.CopyTo(protection);
      }
      cluster_.shardctl().SetProtection(protection);
      if (!cluster_.profile().bundles) return;
      // Chunks of unequal lengths are bundled when writes pause.
      cluster_.RunFor(absl::Seconds(10));
      for (size_t i = 0; i < cluster_.profile().clients; ++i) cluster_.client(i).Stop();
      const auto formed = [this] { return cluster_.checker().counts().bundles_formed >= 3; };
      EXPECT_TRUE(cluster_.RunUntil(formed, absl::Minutes(2)));
      cluster_.StartClients();
    } else if (rng().OneIn(2)) {
      const size_t added = cluster_.AddServer();
      cluster_.RunFor(absl::Seconds(2));
      cluster_.AskRebalance(true);
      cluster_.SetDraining(added % cluster_.profile().zones, rng().OneIn(2));
    }
  }

  void PassingFault() {
    const std::vector<size_t> servers = Draw(1, cluster_.profile().zones > 1 && !rng().OneIn(3));
    const uint64_t kind = rng().Below(4);
    for (const size_t server : servers) {
      for (const v1::RegisteredServer& entry : cluster_.shardctl().registry().servers()) {
        if (entry.address() == cluster_.server(server)->place().address)
          failing_.insert(entry.server_id());
      }
      if (kind == 0) cluster_.server(server)->process().Pause();
      if (kind == 1) cluster_.network().Isolate(cluster_.node_of_server(server));
      if (kind == 2) cluster_.KillServer(server, /*power_loss=*/rng().OneIn(2));
      if (kind == 3) cluster_.SetDiskGone(server, true);
    }
    avoided_.insert(failing_.begin(), failing_.end());
    if (rng().OneIn(4)) cluster_.group_of(0).ForceElection();
    cluster_.RunFor(absl::Milliseconds(rng().Between(500, 9000)));
    cluster_.network().Heal();
    for (const size_t server : servers) {
      if (cluster_.server(server) == nullptr) cluster_.StartServer(server);
      cluster_.server(server)->process().Resume();
      cluster_.SetDiskGone(server, false);
    }
    failing_.clear();
  }

  // These clients never forget a failure.
  void Avoid(MasterRequest& request) const {
    if (auto* const begin = std::get_if<v1::BeginWriteRequest>(&request.body)) {
      begin->mutable_avoid_server_ids()->Assign(avoided_.begin(), avoided_.end());
    } else if (auto* const more = std::get_if<v1::AllocateChunksRequest>(&request.body)) {
      more->mutable_avoid_server_ids()->Assign(avoided_.begin(), avoided_.end());
      for (const std::string& id : avoided_) {
        if (!failing_.contains(id)) more->add_remembered_server_ids(id);
      }
    }
  }

  client::Redundancy Claim() {
    master::Leader* const leader = cluster_.master(cluster_.SomeLeader())->member().leader();
    if (leader == nullptr) return {};
    client::ClusterStatus status;
    status.shard_count = cluster_.profile().shards;
    status.registry = cluster_.shardctl().registry();
    status.servers = leader->report.Servers();
    for (v1::ServerStatus& server : *status.servers) server.set_device_id(server.server_index());
    for (int i = 0; i < 5; ++i) {
      const auto voter = [i](auto member) {
        member.set_is_leader(i == 0);
        member.set_leader_address("voter0:1");
        member.set_device_id(100 + i);
        return member;
      };
      const std::string address = absl::StrCat("voter", i, ":1");
      status.members.push_back({1, address, voter(v1::GetGroupStatusResponse())});
      status.controllers.push_back({address, voter(v1::GetControllerStatusResponse())});
    }
    master::CopyCensus census({}, /*summary=*/true);
    while (census.Step(leader->machine(), leader->fleet, 16, leader->conversions.policy())) {
    }
    std::vector<client::MaintenanceClient::OfGroup> groups(1);
    groups[0].maintenance = leader->report.State(0);
    return client::AssessRedundancy(status, {{1, census.result()}}, groups);
  }

  ChunkCluster cluster_;
  std::set<std::string> failing_;
  std::set<std::string> avoided_;
};

void DestroyWhatIsClaimed(size_t machines, size_t disks_each) {
  SetLogLevel(SimLogs() ? LogLevel::kInfo : LogLevel::kError);
  const auto [first, last] = SimSeeds(1, Scaled(8, 40));
  uint64_t losses = 0;
  for (uint64_t seed = first; seed <= last; ++seed) {
    ChunkCluster::Profile profile;
    profile.zones = machines;
    profile.servers = machines * disks_each;
    profile.replicas = profile.servers == 2 ? 2 : 3;
    profile.heartbeat_ms = 5000;
    profile.capacity_bytes = MiB(256);
    profile.packs = seed % 2 == 0;
    profile.bundles = profile.servers == 6 && seed % 8 == 6;
    profile.stripes = profile.bundles || (profile.servers == 6 && seed % 8 == 5);
    ClaimRun run(seed, profile);
    losses += run.Run() > 0 ? 1 : 0;
    ASSERT_EQ(run.violation(), "") << "again: BALLAST_SIM_SEEDS=" << seed;
  }
  std::cout << "seeds " << first << ".." << last << ": " << losses << " losses\n";
  EXPECT_GE(losses, (last - first + 1) * 9 / 10) << "the status claims too little";
}

TEST(ClaimSimTest, TwoDisks) { DestroyWhatIsClaimed(1, 2); }
TEST(ClaimSimTest, SixDisks) { DestroyWhatIsClaimed(1, 6); }
TEST(ClaimSimTest, ThreeMachinesWithOneDisk) { DestroyWhatIsClaimed(3, 1); }
TEST(ClaimSimTest, ThreeMachinesWithTwoDisks) { DestroyWhatIsClaimed(3, 2); }

}  // namespace
}  // namespace ballast::testing
