// SPDX-License-Identifier: Apache-2.0
// GetTrustRequest.known_version, at the controller and at the caller.
#include <atomic>
#include <cstdint>
#include <string>

#include "absl/synchronization/notification.h"
#include "common/env/files/file_system.h"
#include "common/rpc/server/direct_call.h"
#include "common/rpc/trust/trust_agent.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/integration/poll_until.h"
#include "tests/integration/shardctl/node.h"
#include "tests/support/status_matchers.h"

namespace ballast::shardctl {
namespace {

class TrustPollTest : public ::testing::Test {
 protected:
  // Commits `record_` as the next version.
  void PutRecord() {
    record_.set_version(record_.version() + 1);
    log::Command command;
    *command.mutable_put_cluster() = record_;
    absl::Notification applied;
    node_.OnExecutor([&] {
      node_.log().Propose(command.SerializeAsString(),
                          [&](const absl::StatusOr<ReplicatedLog::Applied>& result) {
                            EXPECT_OK(result.status());
                            applied.Notify();
                          });
    });
    applied.WaitForNotification();
  }
  int Barriers() {
    int count = 0;
    node_.OnExecutor([&] { count = node_.log().barriers(); });
    return count;
  }
  // Every response must have the current version.
  int BarriersOfPoll(uint64_t known_version) {
    const int before = Barriers();
    v1::GetTrustRequest request;
    request.set_known_version(known_version);
    const auto response = client_.Call<v1::GetTrustResponse>(request);
    EXPECT_OK(response.status());
    if (response.ok()) {
      EXPECT_EQ(response->version(), record_.version());
      body_ = response->SerializeAsString();
    }
    return Barriers() - before;
  }

  Node node_;
  ShardctlClient client_{{.addresses = {node_.address()},
                          .cluster_id = kCluster,
                          .attempt_timeout = kPatience,
                          .total_timeout = kPatience}};
  ClusterRecord record_;
  std::string body_;  // of the last response
};

TEST_F(TrustPollTest, OnlyACallerWithTheCurrentVersionSkipsTheBarrier) {
  EXPECT_EQ(BarriersOfPoll(0), 1) << "0 is no version, even while the record has none";
  PutRecord();
  EXPECT_EQ(BarriersOfPoll(0), 1);
  const std::string exact = body_;
  EXPECT_EQ(BarriersOfPoll(1), 0);
  EXPECT_EQ(body_, exact);
  EXPECT_EQ(BarriersOfPoll(2), 1) << "the caller may have heard from a newer leader";
  PutRecord();
  EXPECT_EQ(BarriersOfPoll(1), 1);
  EXPECT_EQ(BarriersOfPoll(2), 0);
}

TEST_F(TrustPollTest, EveryPollDuringARotationWaitsForABarrier) {
  record_.mutable_rotation()->set_phase(v1::ROTATION_PHASE_PREPARING);
  PutRecord();
  EXPECT_EQ(BarriersOfPoll(1), 1);
}

// A controller that remains at version 7.
class ConstantTrust final : public v1::Cluster::CallbackService {
 public:
  grpc::ServerUnaryReactor* GetTrust(grpc::CallbackServerContext* context,
                                     const v1::GetTrustRequest* request,
                                     v1::GetTrustResponse* response) override {
    known_version = request->known_version();
    response->set_version(7);
    return FinishNow(context, absl::OkStatus());
  }

  std::atomic<uint64_t> known_version = 0;  // of the last request
};

TEST(TrustAgentTest, PollsWithTheVersionThatItHasApplied) {
  ConstantTrust controller;
  ASSERT_OK_AND_ASSIGN(const auto server, GrpcServer::Start("127.0.0.1:0", {&controller}));
  ASSERT_OK_AND_ASSIGN(const auto agent, TrustAgent::Open(PosixFileSystem(), {}));
  TrustAgent::Cluster cluster;
  cluster.id = kCluster;
  cluster.controllers = {server->address()};
  agent->Start(cluster);
  agent->Wake();
  EXPECT_TRUE(testing::PollUntil([&] { return controller.known_version == 7; }, kPatience));
}

}  // namespace
}  // namespace ballast::shardctl
