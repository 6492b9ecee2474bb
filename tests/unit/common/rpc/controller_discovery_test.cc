// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "common/base/uuid.h"
#include "common/env/executor.h"
#include "common/rpc/peers/controller_route.h"
#include "common/rpc/peers/shardctl_client.h"
#include "common/rpc/peers/shardctl_watcher.h"
#include "common/rpc/server/grpc_server.h"
#include "common/rpc/status_bridge.h"
#include "common/rpc/trust/process_security.h"
#include "common/types/error.h"
#include "common/types/error_texts.h"
#include "protos/shardctl_service.grpc.pb.h"

namespace ballast {
namespace {

// Leads, or responds with NOT_LEADER and no hint as a spare does.
class FakeController final : public v1::ShardControl::Service {
 public:
  FakeController(std::string cluster_id, bool leads)
      : cluster_id_(std::move(cluster_id)),
        leads_(leads),
        server_(*GrpcServer::Start("127.0.0.1:0", {this})),
        address_(server_->address()) {}

  const std::string& address() const { return address_; }
  void Stop() { server_.reset(); }
  void Name(std::vector<std::string> controllers) {
    absl::MutexLock lock(&mu_);
    controllers_ = std::move(controllers);
  }

  grpc::Status GetCluster(grpc::ServerContext*, const v1::GetClusterRequest*,
                          v1::GetClusterResponse* response) override {
    if (refuses_as_revoked.HasBeenNotified()) {
      return ToGrpc(absl::UnauthenticatedError("the caller's certificate was revoked"));
    }
    response->set_cluster_id(cluster_id_);
    response->set_shard_count(1);
    AddControllers(*response);
    return grpc::Status::OK;
  }
  grpc::Status Query(grpc::ServerContext* context, const v1::QueryRequest*,
                     v1::QueryResponse* response) override {
    AddControllers(*response);
    return Check(*context);
  }
  grpc::Status Watch(grpc::ServerContext* context, const v1::WatchRequest*,
                     v1::WatchResponse* response) override {
    AddControllers(*response);
    absl::MutexLock lock(&mu_);
    if (!watched.HasBeenNotified()) {
      watched.Notify();
    }
    return Check(*context);
  }

  absl::Notification watched;
  absl::Notification refuses_as_revoked;

 private:
  grpc::Status Check(const grpc::ServerContext& context) const {
    return ToGrpc(leads_ ? CheckClusterId(context, cluster_id_) : NotLeaderError(""));
  }
  template <typename Response>
  void AddControllers(Response& response) {
    absl::MutexLock lock(&mu_);
    response.mutable_controllers()->Add(controllers_.begin(), controllers_.end());
  }

  const std::string cluster_id_;
  const bool leads_;
  absl::Mutex mu_;
  std::vector<std::string> controllers_;
  std::unique_ptr<GrpcServer> server_;
  const std::string address_;
};

TEST(ControllerDiscoveryTest, AClientSurvivesTheReplacementOfEveryController) {
  const std::string id = MakeUuid();
  FakeController first(id, true);
  FakeController second(id, true);
  FakeController third(id, true);
  first.Name({first.address(), second.address()});
  second.Name({second.address(), third.address()});
  third.Name({third.address()});
  ShardctlClient client({.addresses = {first.address()}, .cluster_id = id});
  for (FakeController* leaving : {&first, &second, &third}) {
    ASSERT_EQ(client.Query({}).status(), absl::OkStatus());
    leaving->Stop();
  }
  EXPECT_EQ(KnownControllers(id), std::vector<std::string>{third.address()});
}

TEST(ControllerDiscoveryTest, AClientFindsTheLeaderThroughASpareAndPassesOverOtherClusters) {
  const std::string id = MakeUuid();
  FakeController spare(id, false);
  FakeController foreign(MakeUuid(), true);
  FakeController leader(id, true);
  spare.Name({foreign.address(), leader.address()});
  ShardctlClient client({.addresses = {spare.address()}, .cluster_id = id});
  EXPECT_EQ(client.Query({}).status(), absl::OkStatus());
}

TEST(ControllerDiscoveryTest, AClientHearsOfItsRevocationFromALearnedController) {
  const std::string id = MakeUuid();
  FakeController removed(id, true);
  FakeController remaining(id, true);
  removed.Name({removed.address(), remaining.address()});
  ShardctlClient client({.addresses = {removed.address()}, .cluster_id = id});
  ASSERT_EQ(client.Query({}).status(), absl::OkStatus());
  remaining.refuses_as_revoked.Notify();
  removed.Stop();
  const absl::Status status = client.Query({}).status();
  EXPECT_TRUE(IsRevokedError(status)) << status;
}

TEST(ControllerDiscoveryTest, AGivenAddressOfAnotherClusterIsAnError) {
  FakeController foreign(MakeUuid(), true);
  ShardctlClient client({.addresses = {foreign.address()}, .cluster_id = MakeUuid()});
  EXPECT_EQ(ReasonOf(client.Query({}).status()), v1::REASON_WRONG_CLUSTER);
}

TEST(ControllerDiscoveryTest, AWatcherFindsTheLeaderThroughASpareAndThenItsSuccessor) {
  const std::string id = MakeUuid();
  FakeController spare(id, false);
  FakeController leader(id, true);
  FakeController successor(id, true);
  spare.Name({leader.address()});
  leader.Name({leader.address(), successor.address()});
  const auto executor = MakeThreadExecutor("watcher");
  const ShardctlWatcher watcher(
      *executor, {.addresses = {spare.address()}, .cluster_id = id, .after = {}}, {});
  ASSERT_TRUE(leader.watched.WaitForNotificationWithTimeout(absl::Minutes(1)));
  leader.Stop();
  EXPECT_TRUE(successor.watched.WaitForNotificationWithTimeout(absl::Minutes(1)));
}

}  // namespace
}  // namespace ballast
