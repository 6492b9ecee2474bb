// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "common/base/status_macros.h"
#include "common/types/rpc_method.h"
#include "protos/pool_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace grpc {
class Channel;
}  // namespace grpc

namespace ballast {

struct ShardctlClientOptions {
  // host:port of at least one shardctl process. The others are learned (controller_route.h).
  std::vector<std::string> addresses;
  // The cluster the caller belongs to. Empty: learned from the first answer to GetCluster, then
  // fixed for the life of the client.
  std::string cluster_id;
  // Deadline of one try at one address; less where a call's time would not do for a try at each.
  absl::Duration attempt_timeout = absl::Seconds(2);
  // How long a call goes on trying in all.
  absl::Duration total_timeout = absl::Seconds(10);
  // Pause after a round of failures: doubled from min to max, each jittered by up to half.
  absl::Duration backoff_min = absl::Milliseconds(20);
  absl::Duration backoff_max = absl::Seconds(1);
  // `addresses` have just failed: begin with the other known controllers.
  bool given_last = false;
  // As for ChannelPool.
  std::function<std::shared_ptr<grpc::Channel>(const std::string& address)> dial = nullptr;
};

// Blocking calls to the shard controller.
//
// Guarantees: a call is tried at one address after another until it has a definite answer or
// `total_timeout` is over; NOT_LEADER hints are followed at once, UNAVAILABLE and
// DEADLINE_EXCEEDED go on to the next address. Every call carries the cluster id. Repeating is safe
// because shardctl's mutations are idempotent by content: what a lost try has removed is removed.
// Concurrency: thread-safe; each call blocks its own thread. Never call from a gRPC reaction or an
// executor that must not stop: those use ShardctlWatcher or a thread of their own.
// Lifetime: Shutdown or the destructor ends calls under way (CANCELLED) promptly.
// Failure, all calls: shardctl's own definite errors as they are (see shardctl_service.proto);
// FAILED_PRECONDITION / WRONG_CLUSTER, never retried; CANCELLED after Shutdown; otherwise, when the
// time is over, the last error met (UNAVAILABLE or DEADLINE_EXCEEDED; a mutation may have
// happened).
class ShardctlClient {
 public:
  explicit ShardctlClient(ShardctlClientOptions options);
  ~ShardctlClient();
  ShardctlClient(const ShardctlClient&) = delete;
  ShardctlClient& operator=(const ShardctlClient&) = delete;

  // FooRequest and FooResponse: the method Foo of the services ShardControl or Pools. `limit`:
  // instead of total_timeout, if that is longer. A request's wait_ms comes on top of the timeouts.
  template <typename Response, typename Request>
  absl::StatusOr<Response> Call(const Request& request,
                                absl::Duration limit = absl::InfiniteDuration()) {
    absl::Duration held;
    if constexpr (requires { request.wait_ms(); }) {
      held = absl::Milliseconds(request.wait_ms());
    }
    Response response;
    RETURN_IF_ERROR(run_(MakeCall<Request>(request, &response), held, limit));
    return response;
  }

  // Call by name; a new method needs none.
  absl::StatusOr<v1::GetClusterResponse> GetCluster(
      absl::Duration limit = absl::InfiniteDuration()) {
    return Call<v1::GetClusterResponse>(v1::GetClusterRequest(), limit);
  }
  absl::StatusOr<v1::QueryResponse> Query(const v1::QueryRequest& request,
                                          absl::Duration limit = absl::InfiniteDuration()) {
    return Call<v1::QueryResponse>(request, limit);
  }
  // The registry and configurations as of now with wait_ms 0. Whoever follows the cluster uses
  // ShardctlWatcher.
  absl::StatusOr<v1::WatchResponse> Watch(const v1::WatchRequest& request,
                                          absl::Duration limit = absl::InfiniteDuration()) {
    return Call<v1::WatchResponse>(request, limit);
  }
  absl::StatusOr<v1::JoinResponse> Join(const v1::JoinRequest& request) {
    return Call<v1::JoinResponse>(request);
  }
  absl::StatusOr<v1::LeaveResponse> Leave(const v1::LeaveRequest& request) {
    auto response = Call<v1::LeaveResponse>(request);
    if (response.ok() && !response->has_configuration()) {  // the answer with it was lost
      ASSIGN_OR_RETURN(v1::QueryResponse current, Query(v1::QueryRequest()));
      response->mutable_configuration()->Swap(current.mutable_configuration());
    }
    return response;
  }
  absl::StatusOr<v1::MoveResponse> Move(const v1::MoveRequest& request) {
    return Call<v1::MoveResponse>(request);
  }
  absl::StatusOr<v1::RegisterChunkServerResponse> RegisterChunkServer(
      const v1::RegisterChunkServerRequest& request) {
    return Call<v1::RegisterChunkServerResponse>(request);
  }
  absl::StatusOr<v1::SetServerStateResponse> SetServerState(
      const v1::SetServerStateRequest& request) {
    return Call<v1::SetServerStateResponse>(request);
  }
  absl::StatusOr<v1::UpdateSettingsResponse> UpdateSettings(
      const v1::UpdateSettingsRequest& request) {
    return Call<v1::UpdateSettingsResponse>(request);
  }
  absl::StatusOr<v1::CreatePoolResponse> CreatePool(const v1::CreatePoolRequest& request) {
    return Call<v1::CreatePoolResponse>(request);
  }
  absl::StatusOr<v1::DeletePoolResponse> DeletePool(const v1::DeletePoolRequest& request) {
    return Call<v1::DeletePoolResponse>(request);
  }
  absl::StatusOr<v1::PutPoolServerResponse> PutPoolServer(const v1::PutPoolServerRequest& request) {
    return Call<v1::PutPoolServerResponse>(request);
  }
  absl::StatusOr<v1::GetPoolResponse> GetPool(const v1::GetPoolRequest& request) {
    return Call<v1::GetPoolResponse>(request);
  }
  absl::StatusOr<v1::RouteResponse> Route(const v1::RouteRequest& request) {
    return Call<v1::RouteResponse>(request);
  }
  absl::StatusOr<v1::WatchPoolResponse> WatchPool(const v1::WatchPoolRequest& request) {
    return Call<v1::WatchPoolResponse>(request);
  }
  absl::StatusOr<v1::RemovePoolServerResponse> RemovePoolServer(
      const v1::RemovePoolServerRequest& request) {
    auto response = Call<v1::RemovePoolServerResponse>(request);
    if (response.ok() && !response->has_pool()) {  // the answer with the pool was lost
      v1::GetPoolRequest get;
      get.set_name(request.pool());
      ASSIGN_OR_RETURN(v1::GetPoolResponse got, GetPool(get));
      response->mutable_pool()->Swap(got.mutable_pool());
    }
    return response;
  }

  // The cluster this client belongs to; empty until it is known.
  std::string cluster_id() const;

  // Calls under way and all later ones end with CANCELLED. Idempotent.
  void Shutdown();

 private:
  struct State;
  const std::unique_ptr<State> state_;
  // State::Run, by way of a pointer: whoever makes calls through a client that it was given links no
  // gRPC. `held`: for so long the server may keep the call open before it answers.
  const std::function<absl::Status(const MethodCall&, absl::Duration held, absl::Duration limit)>
      run_;
};

}  // namespace ballast
