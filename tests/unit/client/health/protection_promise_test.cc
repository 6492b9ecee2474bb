// SPDX-License-Identifier: Apache-2.0
// On random machines and disks: what is asked for is survived, and no advice lowers it.
#include <algorithm>
#include <functional>
#include <map>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "admin/request_checks.h"
#include "admin/views.h"
#include "client/health/protection.h"
#include "client/health/redundancy_rules.h"
#include "common/base/byte_units.h"
#include "common/base/rng.h"
#include "common/base/status_macros.h"
#include "gmock/gmock.h"
#include "services/master/fleet/placement.h"
#include "services/master/fleet/write_safety.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/client/health/joined_status.h"

namespace ballast::client {
namespace {

constexpr const char* kModes[] = {"compact", "compact", "auto", "off", "2+1", "2+2", "4+2", "3+3"};
constexpr const char* kBuckets[] = {"", "cache", "logs"};

class ProtectionPromiseTest : public JoinedStatusTest {
 protected:
  v1::Settings& settings() { return *status_.registry.mutable_settings(); }
  size_t disks() const { return status_.servers->size(); }

  void Build(const std::vector<size_t>& disks_by_machine, uint32_t replicas) {
    const char* const roles[] = {"v", "vl", "vvv", "vvvl", "vvvvv", "vvvvvl"};
    status_ = {};
    Start(roles[disks_by_machine.size() - 1], replicas);
    settings().set_min_replicas(std::max(replicas, 2u) - 1);
    for (uint32_t id = 1; id <= disks_by_machine.size(); ++id) {
      (*status_.servers)[id - 1].set_address(absl::StrCat("host", id, ":7402"));
      for (size_t i = 1; i < disks_by_machine[id - 1]; ++i) {
        AddDisk(id, absl::StrCat("/d", i))
            .set_metadata(v1::NodeStorageStatus::Disk::METADATA_CURRENT);
      }
    }
    for (v1::RegisteredServer& server : *status_.registry.mutable_servers()) {
      server.set_state(v1::SERVER_STATE_ACTIVE);
    }
  }
  void BuildRandom(Rng& rng) {
    const uint64_t most = rng.OneIn(2) ? 1 : 4;
    std::vector<size_t> counts(rng.Between(1, 6));
    for (size_t& count : counts) count = rng.Between(1, most);
    Build(counts, static_cast<uint32_t>(rng.Between(1, 3)));
    const bool equal = rng.OneIn(2);
    for (v1::ServerStatus& server : *status_.servers) {
      server.set_capacity_bytes(GiB(equal ? 1000 : rng.Between(100, 4000)));
    }
  }

  // As `ballast protection` does.
  absl::Status Set(const std::string& bucket, const std::string& erasure,
                   std::optional<uint32_t> survive = std::nullopt) {
    api::SetProtectionRequest request;
    if (!bucket.empty()) request.set_bucket(bucket);
    if (!erasure.empty()) request.set_erasure(erasure);
    if (survive.has_value()) request.set_survive(*survive);
    ASSIGN_OR_RETURN(auto update, admin::PlanProtectionRequest(request, settings()));
    if (survive.has_value()) {
      RETURN_IF_ERROR(HoldToFailures(status_.registry, *survive, request.has_erasure(),
                                     *update.mutable_set_protection()));
    }
    Apply(update);
    return absl::OkStatus();
  }
  void Apply(const v1::UpdateSettingsRequest& update) {
    if (update.has_default_replicas()) settings().set_default_replicas(update.default_replicas());
    if (update.has_min_replicas()) settings().set_min_replicas(update.min_replicas());
    std::map<std::string, v1::Protection> rules = {{"", {}}};
    for (const v1::Protection& rule : settings().protections()) rules[rule.bucket()] = rule;
    if (update.has_set_protection())
      rules[update.set_protection().bucket()] = update.set_protection();
    if (!update.remove_protection().empty()) rules.erase(update.remove_protection());
    settings().clear_protections();
    for (const auto& [bucket, rule] : rules) *settings().add_protections() = rule;
  }

  master::ProtectionPolicy Policy() {
    std::map<std::string, std::vector<uint64_t>> by_machine;
    for (const v1::ServerStatus& server : *status_.servers) {
      by_machine[server.address()].push_back(server.capacity_bytes());
    }
    FailureDomains domains;
    for (const auto& [address, capacities] : by_machine) domains.push_back(capacities);
    return {settings(), domains};
  }
  v1::ProtectionState State() {
    v1::ProtectionState state;
    const master::ProtectionPolicy policy = Policy();
    for (const v1::Protection& rule : settings().protections()) {
      v1::ProtectionState::Profile& profile = *state.add_profiles();
      profile.set_bucket(rule.bucket());
      policy.ProfileOfBucket(rule.bucket()).CopyTo(profile);
    }
    return state;
  }

  struct Survived {
    size_t disks = 0;
    size_t machines = 0;
  };
  // Places a large chunk as a master does, and takes away the fullest disks or machines first.
  Survived Place(const std::string& bucket, Rng& rng) {
    std::vector<master::PlacementCandidate> candidates;
    for (const v1::ServerStatus& server : *status_.servers) {
      master::PlacementCandidate& disk = candidates.emplace_back();
      disk.server = ServerIndex(static_cast<uint32_t>(candidates.size()));
      disk.free_bytes = disk.capacity_bytes = server.capacity_bytes();
      disk.domain = disk.zone = server.address();
    }
    const master::ProtectionPolicy policy = Policy();
    const ErasureProfile profile = policy.ProfileOfBucket(bucket);
    const master::Chains chains =
        profile.coded()
            ? master::PlaceStripes(
                  candidates, {1, profile.fragments(), policy.FragmentsPerDomain(profile), 1}, rng)
            : master::PlaceChunks(candidates, {}, {1, FailuresOf(settings(), bucket) + 1, 1, 1},
                                  rng)
                  .value();
    std::map<std::string, size_t> by_disk;
    std::map<std::string, size_t> by_machine;
    for (const ServerIndex server : chains.at(0)) {
      ++by_disk[absl::StrCat(server.value())];
      ++by_machine[candidates[server.value() - 1].domain];
    }
    const auto survived = [&](const std::map<std::string, size_t>& places) {
      std::multiset<size_t, std::greater<>> counts;
      for (const auto& [place, count] : places) counts.insert(count);
      size_t left = chains[0].size();
      size_t losses = 0;
      for (auto it = counts.begin(); (left -= *it) >= profile.data; ++it) ++losses;
      return losses;
    };
    return {survived(by_disk), survived(by_machine)};
  }

  // False if the command changes no setting.
  bool Follow(const std::string& command) {
    const std::vector<std::string> words = absl::StrSplit(command, ' ');
    EXPECT_FALSE(absl::StartsWith(command, "ballast settings") ||
                 absl::StartsWith(command, "ballast replicas"));
    if (!absl::StartsWith(command, "ballast protection")) return false;
    if (words.back() == "--inherit") {
      v1::UpdateSettingsRequest update;
      update.set_remove_protection(words[2]);
      Apply(update);
    } else if (words[2] == "--erasure") {
      EXPECT_OK(Set("", words[3]));
    } else {
      EXPECT_EQ(words[2], "--survive");
      EXPECT_EQ(Set("", "", std::stoul(words[3])).ok(), disks() > 1);
    }
    return true;
  }
  Redundancy Assess() {
    std::vector<MaintenanceClient::OfGroup> groups(1);
    *groups[0].maintenance.mutable_protection() = State();
    return AssessRedundancy(status_, {{1, counts_}}, groups);
  }
};

TEST_F(ProtectionPromiseTest, WhatIsAskedForIsSurvivedOrRefused) {
  for (uint64_t seed = 0; seed < 150; ++seed) {
    Rng rng(seed);
    BuildRandom(rng);
    for (uint32_t survive = 0; survive <= 4; ++survive) {
      ASSERT_OK(Set("", "compact"));
      const std::string bucket = rng.OneIn(3) ? "logs" : "";
      const std::string erasure = rng.OneIn(2) ? "" : kModes[rng.Below(std::size(kModes))];
      SCOPED_TRACE(absl::StrCat("seed ", seed, ": '", bucket, "' ", survive, " ", erasure));
      if (!Set(bucket, erasure, survive).ok()) {
        EXPECT_TRUE(disks() <= survive || !erasure.empty());
        continue;
      }
      EXPECT_EQ(Place(bucket, rng).disks, survive);
    }
  }
}

TEST_F(ProtectionPromiseTest, TheNumberThatIsShownIsSurvived) {
  for (uint64_t seed = 0; seed < 150; ++seed) {
    SCOPED_TRACE(absl::StrCat("seed ", seed));
    Rng rng(seed);
    BuildRandom(rng);
    settings().set_default_replicas(static_cast<uint32_t>(std::min<size_t>(disks(), 3)));
    ASSERT_OK(Set("", "compact"));
    const uint32_t shown = admin::ProtectionRows({settings(), State()}).front().failures;
    EXPECT_EQ(Place("", rng).disks, shown);
    if (disks() > 3) {
      EXPECT_EQ(shown, 2u);
    }
  }
}

TEST_F(ProtectionPromiseTest, ANumberThatWasAskedForOutlastsTheRemovalOfMachines) {
  Rng rng(1);
  Build({1, 1, 1, 1, 1}, 3);
  ASSERT_OK(Set("", "compact"));
  ASSERT_OK(Set("", "", 2));
  status_.servers->resize(3);
  EXPECT_EQ(Place("", rng).disks, 2u);
}

TEST_F(ProtectionPromiseTest, NoAdviceLowersTheProtectionOfAnyBucket) {
  std::set<std::string> followed;
  for (uint64_t seed = 0; seed < 250; ++seed) {
    Rng rng(seed);
    BuildRandom(rng);
    for (const std::string bucket : kBuckets) {
      if (rng.OneIn(2)) continue;
      ASSERT_OK(Set(bucket, kModes[rng.Below(std::size(kModes))]));
      if (rng.OneIn(2)) {
        ASSERT_OK(Set(bucket, "", 0));
      }
    }
    if (rng.OneIn(4)) settings().set_default_replicas(static_cast<uint32_t>(rng.Between(1, 5)));
    settings().set_min_replicas(
        static_cast<uint32_t>(rng.Between(1, settings().default_replicas())));
    const uint32_t copies = FailuresOf(settings(), kBuckets[rng.Below(3)]) + 1;
    SetObjects(copies, copies);
    const v1::Settings before = settings();
    for (const v1::Finding& finding : Assess().findings) {
      const std::string& command = finding.remedy().command();
      SCOPED_TRACE(absl::StrCat("seed ", seed, ": ", command));
      if (!Follow(command)) continue;
      followed.insert(command);
      const v1::Settings after = settings();
      for (const std::string bucket : kBuckets) {
        settings() = after;
        const Survived now = Place(bucket, rng);
        settings() = before;
        const Survived earlier = Place(bucket, rng);
        EXPECT_GE(FailuresOf(after, bucket), FailuresOf(before, bucket)) << bucket;
        EXPECT_GE(now.disks, earlier.disks) << bucket;
        EXPECT_GE(now.machines, earlier.machines) << bucket;
      }
    }
  }
  EXPECT_THAT(followed, ::testing::IsSupersetOf({"ballast protection --survive 1",
                                                 "ballast protection cache --inherit",
                                                 "ballast protection --erasure compact"}));
}

TEST_F(ProtectionPromiseTest, ACheapBucketIsNamedAndChangesNothingWhileItIsEmpty) {
  Build({2, 2, 2}, 3);
  ASSERT_OK(Set("", "compact"));
  const Redundancy before = Assess();
  ASSERT_OK(Set("cache", "", 0));
  ASSERT_OK(Set("logs", "", 1));
  EXPECT_EQ(Assess().text, before.text +
                               "; less protection is set for buckets cache (survive 0), logs "
                               "(survive 1)");
  EXPECT_EQ(Assess().findings.size(), before.findings.size());
  for (const uint32_t copies : {1, 0}) {
    SetObjects(copies, copies);
    EXPECT_THAT(Assess().findings.at(0).text(), ::testing::HasSubstr("cache (survive 0)"));
  }
}

TEST_F(ProtectionPromiseTest, NewDisksRaiseOnlyAProtectionThatNobodyChose) {
  const auto grow = [this](size_t count) {
    std::string copies;
    while (disks() < count) {
      const v1::Registry before = status_.registry;
      AddDisk(1, absl::StrCat("/new", disks()));
      std::set<std::string> working;
      for (const v1::ServerStatus& server : *status_.servers) working.insert(server.server_id());
      if (const auto update = PlanForNewDisks(before, status_.registry, working)) Apply(*update);
      absl::StrAppend(&copies, settings().default_replicas());
    }
    return copies;
  };
  Build({1}, 1);
  ASSERT_OK(Set("", "compact"));
  EXPECT_EQ(grow(6), "22333");
  for (uint32_t count = 1; count <= 5; ++count) {
    for (uint32_t survive = 0; survive < count; ++survive) {
      Build({count}, std::min(count, 3u));
      ASSERT_OK(Set("", "compact"));
      ASSERT_OK(Set("", "", survive));
      EXPECT_EQ(grow(6), std::string(6 - count, static_cast<char>('1' + survive)));
    }
  }
}

}  // namespace
}  // namespace ballast::client
