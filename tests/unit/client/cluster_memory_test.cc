// SPDX-License-Identifier: Apache-2.0
#include "client/master/shardctl_source.h"

#include <stdlib.h>

#include <filesystem>
#include <fstream>
#include <iterator>

#include "gtest/gtest.h"

namespace ballast::client {
namespace {

class ClusterMemoryTest : public ::testing::Test {
 protected:
  ClusterMemoryTest() {
    std::string name = ::testing::TempDir() + "cluster_memory_XXXXXX";
    folder_ = ::mkdtemp(name.data());
    known_.facts.set_cluster_id("00000000-0000-4000-8000-0000000000aa");
    known_.facts.set_shard_count(2);
    known_.configuration.set_version(3);
    known_.configuration.add_shard_owner(1);
    known_.configuration.add_shard_owner(1);
    known_.configuration.add_groups()->set_group_id(1);
    v1::MasterAddress& master = *known_.configuration.mutable_groups(0)->add_masters();
    master.set_node_id(1);
    master.set_address("m:1");
  }
  ~ClusterMemoryTest() override { std::filesystem::remove_all(folder_); }

  std::string File() const {
    return std::filesystem::directory_iterator(folder_ + "/cache/ballast")->path();
  }

  std::string folder_;
  KnownCluster known_;
};

TEST_F(ClusterMemoryTest, RecallsWhatWasKeptForTheseControllersOnly) {
  const ClusterMemory memory(folder_ + "/cache/ballast");
  EXPECT_FALSE(memory.Recall({"a:1", "b:2"}).has_value());
  memory.Keep({"a:1", "b:2"}, known_);
  const auto recalled = ClusterMemory(folder_ + "/cache/ballast").Recall({"a:1", "b:2"});
  ASSERT_TRUE(recalled.has_value());
  EXPECT_EQ(recalled->facts.SerializeAsString(), known_.facts.SerializeAsString());
  EXPECT_EQ(recalled->configuration.SerializeAsString(), known_.configuration.SerializeAsString());
  EXPECT_FALSE(memory.Recall({"a:1"}).has_value());
  known_.configuration.set_version(4);
  memory.Keep({"a:1", "b:2"}, known_);
  EXPECT_EQ(memory.Recall({"a:1", "b:2"})->configuration.version(), 4u);
}

TEST_F(ClusterMemoryTest, WhatIsDamagedWasNeverThere) {
  const ClusterMemory memory(folder_ + "/cache/ballast");
  memory.Keep({"a:1"}, known_);
  const std::string path = File();
  std::ifstream in(path, std::ios::binary);
  const std::string whole((std::istreambuf_iterator<char>(in)), {});
  for (size_t i = 0; i < whole.size(); ++i) {
    std::string damaged = whole;
    damaged[i] = static_cast<char>(damaged[i] ^ 1);
    std::ofstream(path, std::ios::binary) << damaged;
    EXPECT_FALSE(memory.Recall({"a:1"}).has_value()) << i;
    std::ofstream(path, std::ios::binary) << whole.substr(0, i);
    EXPECT_FALSE(memory.Recall({"a:1"}).has_value()) << i;
  }
}

TEST_F(ClusterMemoryTest, WithoutAFolderNothingIsKept) {
  ClusterMemory("").Keep({"a:1"}, known_);
  EXPECT_FALSE(ClusterMemory("").Recall({"a:1"}).has_value());
  ClusterMemory("/dev/null/no").Keep({"a:1"}, known_);
  EXPECT_FALSE(ClusterMemory("/dev/null/no").Recall({"a:1"}).has_value());
}

}  // namespace
}  // namespace ballast::client
