// SPDX-License-Identifier: Apache-2.0
#include "absl/strings/str_split.h"
#include "services/master/fleet/write_safety.h"

#include "absl/strings/str_join.h"
#include "gtest/gtest.h"

namespace ballast::master {
namespace {

FailureDomains EqualDisks(size_t domains, size_t disks_each) {
  return FailureDomains(domains, std::vector<uint64_t>(disks_each, GiB(1000)));
}

std::string Chosen(const FailureDomains& domains, uint32_t failures) {
  return ChooseProfile(domains, failures).ToString();
}

TEST(ChooseProfileTest, EqualDisksOfOneMachineOrOfOneEachGetTheProfilesOfTheTable) {
  const std::string by_failures[] = {// for 1 to 12 disks
                                     "1+0 1+0 1+0 1+0 1+0 1+0 1+0 1+0 1+0 1+0 1+0 1+0",
                                     "1+0 1+0 2+1 3+1 4+1 4+1 4+1 4+1 4+1 4+1 4+1 4+1",
                                     "1+0 1+0 1+0 2+2 3+2 4+2 4+2 4+2 4+2 4+2 4+2 4+2",
                                     "1+0 1+0 1+0 1+0 1+0 3+3 4+3 5+3 6+3 7+3 8+3 8+3",
                                     "1+0 1+0 1+0 1+0 1+0 1+0 1+0 4+4 5+4 6+4 7+4 8+4"};
  for (uint32_t failures = 0; failures <= 4; ++failures) {
    std::vector<std::string> together, apart;
    for (size_t disks = 1; disks <= 12; ++disks) {
      together.push_back(Chosen(EqualDisks(1, disks), failures));
      apart.push_back(Chosen(EqualDisks(disks, 1), failures));
    }
    EXPECT_EQ(absl::StrJoin(together, " "), by_failures[failures]);
    EXPECT_EQ(absl::StrJoin(apart, " "), by_failures[failures]);
  }
  EXPECT_EQ(Chosen({}, 2), "1+0");
  EXPECT_EQ(Chosen(EqualDisks(1, 20), 5), "1+0");
}

TEST(ChooseProfileTest, AStripeSurvivesAsManyDomainsAsReplicasWould) {
  EXPECT_EQ(Chosen(EqualDisks(2, 6), 1), "1+0");
  EXPECT_EQ(Chosen(EqualDisks(2, 6), 2), "2+2") << "three replicas survive one of two zones";
  EXPECT_EQ(Chosen(EqualDisks(3, 4), 1), "2+1");
  EXPECT_EQ(Chosen(EqualDisks(3, 4), 2), "1+0") << "4+2 would survive only one of three zones";
  EXPECT_EQ(Chosen(EqualDisks(4, 4), 2), "2+2");
  EXPECT_EQ(Chosen(EqualDisks(6, 4), 2), "4+2");
}

TEST(ChooseProfileTest, UnequalDisksGetANarrowerStripeIfItStoresATenthMore) {
  EXPECT_EQ(Chosen({{400, 400, 400, 400, 400, 330}}, 2), "4+2");
  EXPECT_EQ(Chosen({{400, 400, 400, 400, 400, 300}}, 2), "3+2") << "1380 bytes fit, not 1200";
  EXPECT_EQ(Chosen({{800, 800, 800, 800, 800, 100}}, 2), "3+2");
  EXPECT_EQ(Chosen({{800, 800, 800, 800, 100, 100}}, 2), "2+2");
  EXPECT_EQ(Chosen({{800, 800, 800, 10, 10, 10}}, 2), "1+0");
}

// One machine in each domain, with these numbers of equal disks.
std::string Compact(const std::vector<size_t>& disks, uint32_t failures = 2) {
  FailureDomains domains;
  for (const size_t count : disks) domains.emplace_back(count, GiB(1000));
  return ChooseCompactProfile(domains, domains.size(), failures).ToString();
}

TEST(CompactProfileTest, ThreeOrFourMachinesSurviveOneMachineOrTwoDisks) {
  EXPECT_EQ(Compact({2, 2, 2}), "4+2");
  EXPECT_EQ(Compact({6, 2, 2}), "4+2");
  EXPECT_EQ(Compact({12, 12, 12, 12}), "4+2");
  EXPECT_EQ(Compact({2, 2, 1}), "3+2");
  EXPECT_EQ(Compact({2, 2, 2}, 1), "2+1");
  EXPECT_EQ(Compact({2, 2, 2}, 0), "1+0");
}

TEST(CompactProfileTest, ParityFallsOnlyOnThreeMachinesWithOneDiskEach) {
  EXPECT_EQ(Compact({1, 1, 1}), "2+1");
  EXPECT_EQ(Compact({1, 1, 1, 1}), "2+2");
  EXPECT_EQ(Compact({3, 1, 1, 1}), "3+2");
  EXPECT_EQ(Compact({2, 1, 1}), "2+2");
  EXPECT_EQ(Compact({2, 2, 1, 1}), "4+2");
  EXPECT_EQ(Compact({1, 1, 1}, 3), "1+0") << "more than the default is the operator's choice";
}

TEST(CompactProfileTest, OneTwoOrAtLeastFiveMachinesGetTheAutomaticProfile) {
  for (const size_t machines : {1, 2, 5, 6, 9}) {
    for (size_t disks = 1; disks <= 8; ++disks) {
      for (uint32_t failures = 0; failures <= 2; ++failures) {
        EXPECT_EQ(Compact(std::vector<size_t>(machines, disks), failures),
                  Chosen(EqualDisks(machines, disks), failures));
      }
    }
  }
  EXPECT_EQ(ChooseCompactProfile(EqualDisks(3, 4), 6, 2).ToString(), "1+0")
      << "six machines in three zones have five voters";
  EXPECT_EQ(Compact({}), "1+0");
}

class ProtectionPolicyTest : public ::testing::Test {
 protected:
  ProtectionPolicyTest() { settings_.set_default_replicas(3); }
  void Add(const std::string& bucket, uint32_t failures, v1::ErasureMode mode,
           ErasureProfile profile = {0, 0}) {
    v1::Protection& protection = *settings_.add_protections();
    protection.set_bucket(bucket);
    protection.set_failures(failures);
    protection.set_mode(mode);
    profile.CopyTo(protection);
  }
  std::string ProfileFor(size_t disks, const std::string& key, uint32_t replicas,
                         ReplicaSource source = v1::master_log::REPLICA_SOURCE_DEFAULT) {
    return ProtectionPolicy(settings_, EqualDisks(1, disks))
        .ProfileFor(key, {source, replicas})
        .ToString();
  }

  v1::Settings settings_;
};

TEST_F(ProtectionPolicyTest, NothingIsCodedWithoutAProtectionOrWithRequestedReplicas) {
  EXPECT_EQ(ProfileFor(6, "b/k", 3), "1+0");
  Add("", 0, v1::ERASURE_MODE_AUTO);
  EXPECT_EQ(ProfileFor(6, "b/k", 3), "4+2");
  EXPECT_EQ(ProfileFor(6, "b/k", 3, v1::master_log::REPLICA_SOURCE_EXPLICIT), "1+0");
}

TEST_F(ProtectionPolicyTest, OnlyTheCompactModeCodesOnThreeMachines) {
  Add("", 0, v1::ERASURE_MODE_AUTO);
  Add("new", 2, v1::ERASURE_MODE_COMPACT);
  const ProtectionPolicy policy(settings_, EqualDisks(3, 2));
  EXPECT_EQ(policy.ProfileOfBucket("").ToString(), "1+0");
  EXPECT_EQ(policy.ProfileOfBucket("new").ToString(), "4+2");
}

TEST_F(ProtectionPolicyTest, AFixedProfileYieldsIfItLacksDisksOrParity) {
  Add("", 0, v1::ERASURE_MODE_FIXED, {6, 2});
  EXPECT_EQ(ProfileFor(8, "k", 3), "6+2");
  EXPECT_EQ(ProfileFor(8, "k", 2), "6+2");
  EXPECT_EQ(ProfileFor(7, "k", 3), "4+2");
  EXPECT_EQ(ProfileFor(8, "k", 4), "5+3");
}

TEST_F(ProtectionPolicyTest, ABucketsProtectionAppliesToItsKeysOnly) {
  Add("", 0, v1::ERASURE_MODE_UNSPECIFIED);
  Add("cold", 1, v1::ERASURE_MODE_AUTO);
  const ProtectionPolicy policy(settings_, EqualDisks(1, 6));
  EXPECT_EQ(policy.OwnReplicas("cold/k"), 2u);
  EXPECT_EQ(policy.ProfileOfBucket("cold").ToString(), "4+1");
  EXPECT_EQ(ProfileFor(6, "cold/k", 2), "4+1");
  for (const char* key : {"cold", "colder/k", "warm/cold/k", "/k"}) {
    EXPECT_EQ(policy.OwnReplicas(key), std::nullopt) << key;
    EXPECT_EQ(ProfileFor(6, key, 3), "1+0") << key;
  }
}

TEST_F(ProtectionPolicyTest, FragmentsAreSpreadAsEvenlyAsTheDomainsAllow) {
  const auto limit = [&](const FailureDomains& domains) {
    return ProtectionPolicy(settings_, domains).FragmentsPerDomain({4, 2});
  };
  EXPECT_EQ(limit(EqualDisks(1, 8)), 6u);
  EXPECT_EQ(limit(EqualDisks(3, 4)), 2u);
  EXPECT_EQ(limit(EqualDisks(6, 4)), 1u);
  EXPECT_EQ(limit({{1, 1, 1, 1, 1, 1}, {1}, {1}}), 4u);
  EXPECT_EQ(ProtectionPolicy(settings_, EqualDisks(1, 8)).DescribePlacement({4, 2}),
            "it takes 6 working disks with free space");
  EXPECT_EQ(ProtectionPolicy(settings_, EqualDisks(3, 4)).DescribePlacement({4, 2}),
            "it takes 6 working disks with free space, at most 2 of them in one machine or zone");
}

// Each word of `disks` is a disk's zone, a letter, and then its label. STANDARD is on "ssd".
v1::Registry LabelledRegistry(absl::string_view disks, uint32_t replicas) {
  v1::Registry registry;
  registry.mutable_settings()->set_default_replicas(replicas);
  for (const absl::string_view word : absl::StrSplit(disks, ' ')) {
    v1::RegisteredServer& server = *registry.add_servers();
    server.set_state(v1::SERVER_STATE_ACTIVE);
    server.set_zone(std::string(word.substr(0, 1)));
    server.set_media(std::string(word.substr(1)));
  }
  v1::ClassRule& rule = *registry.mutable_settings()->add_classes();
  rule.set_name("STANDARD");
  rule.set_label("ssd");
  return registry;
}

TEST(ClassMapTest, AClassKeepsToItsLabelOnlyIfThoseDisksCanProtectIt) {
  const auto keeps = [](absl::string_view disks, uint32_t replicas) {
    const ClassMap classes(LabelledRegistry(disks, replicas));
    EXPECT_EQ(classes.tier(StorageClass::kGlacier), classes.tier(StorageClass::kStandard));
    EXPECT_TRUE(classes.IsHome(StorageClass::kStandard, classes.TierOfLabel("ssd")));
    return !classes.IsHome(StorageClass::kStandard, classes.TierOfLabel("hdd"));
  };
  EXPECT_TRUE(keeps("assd assd ahdd", 2));
  EXPECT_FALSE(keeps("assd assd ahdd", 3));
  EXPECT_FALSE(keeps("assd assd bhdd chdd", 2)) << "it would not survive the machine";
  EXPECT_TRUE(keeps("assd bssd bhdd chdd", 2));
}

TEST(ClassMapTest, AnOperatorsLabelReplacesTheKernels) {
  v1::Registry registry = LabelledRegistry("assd ahdd", 2);
  EXPECT_EQ(WhyClassLacksDisks(registry, registry.settings().classes(0)),
            "STANDARD needs 2 disks with the label ssd for its copies, and the store has 1");
  registry.mutable_servers(1)->set_label("ssd");
  EXPECT_EQ(WhyClassLacksDisks(registry, registry.settings().classes(0)), "");
}

}  // namespace
}  // namespace ballast::master
