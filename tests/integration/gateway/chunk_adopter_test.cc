// SPDX-License-Identifier: Apache-2.0
// Adoption against a real master: what it costs and what the master knows afterwards.
#include "gateway/embedded/chunk_adopter.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/master/grpc_master_api.h"
#include "client/master/metadata_client.h"
#include "client/master/routing_cache.h"
#include "common/base/byte_units.h"
#include "common/base/crc.h"
#include "common/rpc/peers/shardctl_client.h"
#include "gateway/embedded/embedded_backend.h"
#include "gateway/embedded/scratch_folder.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"

namespace ballast::gateway {
namespace {

// Counts the batches that go to the real master.
class CountingApi final : public client::MasterApi {
 public:
  explicit CountingApi(std::unique_ptr<client::MasterApi> real) : real_(std::move(real)) {}
  int batches = 0;
  int others = 0;      // that change an object
  int lost_batch = 0;  // the answer of this one, counted from 1, is lost for good

  absl::Status Run(const std::string& address, const client::CallContext& context,
                   const MethodCall& call) override {
    const std::string name(call.method.name());
    batches += name == "Batch" ? 1 : 0;
    others += name == "BeginWrite" || name == "SealChunks" || name == "CommitObject" ||
                      name == "SetReplication"
                  ? 1
                  : 0;
    const bool lost = name == "Batch" && batches == lost_batch;
    const absl::Status status = real_->Run(address, context, call);
    return lost ? absl::DataLossError("lost") : status;
  }

 private:
  const std::unique_ptr<client::MasterApi> real_;
};

class ControllerSource final : public client::ClusterSource {
 public:
  explicit ControllerSource(const EmbeddedCluster& cluster)
      : controller_(
            {.addresses = {cluster.shardctl_address()}, .cluster_id = cluster.cluster_id()}) {}
  absl::StatusOr<v1::Configuration> CurrentConfiguration() override {
    auto response = controller_.Query(v1::QueryRequest());
    if (!response.ok()) return response.status();
    return response->configuration();
  }
  ShardctlClient& controller() { return controller_; }

 private:
  ShardctlClient controller_;
};

class ChunkAdopterTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_OK_AND_ASSIGN(scratch_, ScratchFolder::Make(::testing::TempDir()));
    ASSERT_OK_AND_ASSIGN(cluster_, EmbeddedCluster::Start(fs_, {.folder = scratch_->path()}));
    source_ = std::make_unique<ControllerSource>(*cluster_);
    routing_ = std::make_unique<client::RoutingCache>(*source_);
    api_ = std::make_unique<CountingApi>(client::MakeGrpcMasterApi(cluster_->cluster_id()));
    metadata_ = std::make_unique<client::MetadataClient>(*api_, *routing_, environment_,
                                                         client::RetryLimits(), absl::Seconds(5));
    v1::RegisterChunkServerRequest server;
    server.set_server_id("00000000-0000-4000-8000-000000000001");
    server.set_address("127.0.0.1:1");
    server.set_boot_epoch(1);
    ASSERT_OK_AND_ASSIGN(const auto registered, source_->controller().RegisterChunkServer(server));
    holder_ = ServerIndex(registered.server_index());
  }

  static std::string KeyOf(const std::string& name) {
    return std::string(kAdoptedKeyPrefix) + "=" + name;
  }

  std::unique_ptr<ScratchFolder> scratch_;
  UnsyncedFileSystem fs_{PosixFileSystem()};
  std::unique_ptr<EmbeddedCluster> cluster_;
  std::unique_ptr<ControllerSource> source_;
  std::unique_ptr<client::RoutingCache> routing_;
  std::unique_ptr<CountingApi> api_;
  client::RetryEnvironment environment_{client::RealPacer(), {}, {1}};
  std::unique_ptr<client::MetadataClient> metadata_;
  ServerIndex holder_;
};

TEST_F(ChunkAdopterTest, AHundredNamesCostThreeBatchesAndNothingElse) {
  ChunkAdopter adopter(*metadata_, MiB(64));
  std::vector<ChunkAdopter::NewChunk> wishes;
  for (int i = 0; i < 100; ++i) wishes.push_back({"c" + std::to_string(i), holder_});
  for (const auto& handle : adopter.Adopt(wishes)) EXPECT_OK(handle);
  EXPECT_EQ(api_->batches, 3);
  EXPECT_EQ(api_->others, 0);
}

TEST_F(ChunkAdopterTest, AnAdoptedChunkIsAnObjectOfOneChunkOfZeros) {
  constexpr uint64_t kBytes = 3 * KiB(64) + 17;
  ChunkAdopter adopter(*metadata_, kBytes);
  const auto handles = adopter.Adopt(std::vector<ChunkAdopter::NewChunk>{{"c", holder_}});
  ASSERT_OK(handles[0]);
  ASSERT_OK_AND_ASSIGN(const auto found, metadata_->GetObject(KeyOf("c"), client::CallControl()));
  EXPECT_EQ(found.object().wanted_replicas(), 1u);
  EXPECT_EQ(found.object().size_bytes(), kBytes);
  ASSERT_EQ(found.chunks_size(), 1);
  EXPECT_EQ(found.chunks(0).handle(), handles[0]->value());
  EXPECT_EQ(found.chunks(0).length_bytes(), kBytes);
  EXPECT_EQ(found.chunks(0).crc32c(), ComputeCrc32c(std::string(kBytes, '\0')).value);
}

TEST_F(ChunkAdopterTest, MoreWantedReplicasAreSetInOneBatch) {
  ChunkAdopter adopter(*metadata_, MiB(64));
  const auto handles =
      adopter.Adopt(std::vector<ChunkAdopter::NewChunk>{{"a", holder_}, {"b", holder_}});
  ASSERT_OK(handles[0]);
  ASSERT_OK(handles[1]);
  const int before = api_->batches;
  const std::vector<WantedReplicas> growth = {{"a", *handles[0], 3}, {"b", *handles[1], 2}};
  for (const absl::Status& status : adopter.SetWanted(growth)) EXPECT_OK(status);
  EXPECT_EQ(api_->batches, before + 1);
  ASSERT_OK_AND_ASSIGN(const auto a, metadata_->Stat(KeyOf("a"), client::CallControl()));
  EXPECT_EQ(a.object().wanted_replicas(), 3u);
  ASSERT_OK_AND_ASSIGN(const auto b, metadata_->Stat(KeyOf("b"), client::CallControl()));
  EXPECT_EQ(b.object().wanted_replicas(), 2u);
}

TEST_F(ChunkAdopterTest, WhatCannotBeAdoptedFailsAloneAndTheOthersAre) {
  ChunkAdopter adopter(*metadata_, MiB(64));
  ASSERT_OK(adopter.Adopt(std::vector<ChunkAdopter::NewChunk>{{"a", holder_}})[0]);
  ChunkAdopter other(*metadata_, MiB(1));
  const auto again =
      other.Adopt(std::vector<ChunkAdopter::NewChunk>{{"a", holder_}, {"b", holder_}});
  EXPECT_THAT(again[0], ::ballast::testing::HasReason(v1::REASON_GENERATION_MISMATCH));
  EXPECT_OK(again[1]);
}

TEST_F(ChunkAdopterTest, AnAdoptionWhoseAnswerWasLostIsFoundByTheNextTry) {
  ChunkAdopter adopter(*metadata_, MiB(64));
  api_->lost_batch = 3;  // the commit
  const std::vector<ChunkAdopter::NewChunk> wishes = {{"a", holder_}};
  EXPECT_FALSE(adopter.Adopt(wishes)[0].ok());
  ASSERT_OK_AND_ASSIGN(const auto found, metadata_->GetObject(KeyOf("a"), client::CallControl()));
  const auto again = adopter.Adopt(wishes);
  ASSERT_OK(again[0]);
  EXPECT_EQ(again[0]->value(), found.chunks(0).handle());
}

}  // namespace
}  // namespace ballast::gateway
