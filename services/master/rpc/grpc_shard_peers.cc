// SPDX-License-Identifier: Apache-2.0
#include "services/master/rpc/grpc_shard_peers.h"

#include <map>
#include <set>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/peers/controller_route.h"
#include "common/rpc/peers/patience.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/status_bridge.h"
#include "common/types/error.h"
#include "protos/internal/migration_service.grpc.pb.h"
#include "protos/shardctl_service.grpc.pb.h"

namespace ballast::master {
namespace {

// Long enough for a piece of an image, or for a sync of the sender's log.
constexpr absl::Duration kTimeout = absl::Seconds(3);

}  // namespace

struct GrpcShardPeers::State : std::enable_shared_from_this<GrpcShardPeers::State> {
  State(Executor& runs_on, std::string cluster, std::vector<std::string> controllers)
      : executor(runs_on), cluster_id(std::move(cluster)), shardctl(std::move(controllers)) {}

  struct Peer {
    explicit Peer(std::vector<std::string> all) : addresses(std::move(all)), route(addresses) {}
    const std::vector<std::string> addresses;
    LeaderRoute route;
  };
  template <typename Request, typename Response>
  struct Call {
    grpc::ClientContext context;
    Request request;
    Response response;
    Done<Response> done;
  };

  // `start(channel, call, on_done)` begins the call, whose stub must live until it ends.
  template <typename Request, typename Response, typename Start>
  void Run(Peer& to, const Request& request, Done<Response> done, Start start) {
    auto call = std::make_shared<Call<Request, Response>>();
    call->request = request;
    call->done = std::move(done);
    PrepareContext(call->context, cluster_id, AdaptedTimeout(kTimeout));
    {
      absl::MutexLock lock(&mu);
      running.insert(&call->context);
    }
    const std::string address = to.route.current();
    start(channels.Get(address), *call,
          [self = this->shared_from_this(), call, &to, address](const grpc::Status& status) {
            self->Ended(call, to, address, FromGrpc(status));
          });
  }

  // On a thread of gRPC. While the executor runs: the destructor waits for us.
  template <typename AnyCall>
  void Ended(std::shared_ptr<AnyCall> call, Peer& to, const std::string& address,
             const absl::Status& status) {
    absl::MutexLock lock(&mu);
    running.erase(&call->context);
    if (stopped) {
      return;
    }
    executor.Post([self = this->shared_from_this(), call, &to, address, status] {
      if (status.ok()) {
        to.route.OnSuccess();
        call->done(std::move(call->response));
        return;
      }
      if (to.route.current() == address) {
        if (&to == &self->shardctl) {
          to.route.SetAddresses(WithKnownControllers(to.addresses, self->cluster_id));
        }
        to.route.OnFailure(status);
      }
      call->done(status);
    });
  }

  // The same for a method of v1::Migration of a group's masters.
  template <typename Request, typename Response, typename Method>
  void CallGroup(GroupId group, Request request, Done<Response> done, Method method) {
    request.set_from_group(group.value());
    const auto known = groups.find(group);
    if (known == groups.end()) {
      executor.Post([group, done = std::move(done)]() mutable {
        done(NotReadyError(
            absl::StrCat("the master addresses of group ", group.value(), " are not known yet"),
            absl::Milliseconds(100)));
      });
      return;
    }
    Run<Request, Response>(
        *known->second, request, std::move(done),
        [method](const std::shared_ptr<grpc::Channel>& channel, auto& call, auto on_done) {
          const std::shared_ptr<v1::Migration::Stub> stub = v1::Migration::NewStub(channel);
          method(*stub->async(), call,
                 [stub, on_done](const grpc::Status& status) { on_done(status); });
        });
  }

  Executor& executor;
  const std::string cluster_id;
  ChannelPool channels;
  // On the executor. Groups stay for ever, since calls refer to them.
  std::map<GroupId, std::unique_ptr<Peer>> groups;
  ShardConfig config;                        // the last one heard of
  std::vector<std::unique_ptr<Peer>> moved;  // at addresses they had before
  Peer shardctl;

  absl::Mutex mu;
  bool stopped ABSL_GUARDED_BY(mu) = false;
  std::set<grpc::ClientContext*> running ABSL_GUARDED_BY(mu);
};

GrpcShardPeers::GrpcShardPeers(Executor& executor, std::string cluster_id,
                               std::vector<std::string> shardctl)
    : state_(std::make_shared<State>(executor, std::move(cluster_id), std::move(shardctl))) {}

GrpcShardPeers::~GrpcShardPeers() {
  absl::MutexLock lock(&state_->mu);
  state_->stopped = true;
  for (grpc::ClientContext* context : state_->running) {
    context->TryCancel();
  }
  state_->mu.Await(absl::Condition(
      +[](std::set<grpc::ClientContext*>* running) { return running->empty(); }, &state_->running));
}

void GrpcShardPeers::SetGroups(const ShardConfig& config) {
  state_->config = config;
  for (const GroupMembers& group : config.groups) {
    std::vector<std::string> addresses;
    for (const MasterEndpoint& master : group.masters) {
      addresses.push_back(master.address);
    }
    std::unique_ptr<State::Peer>& known = state_->groups[group.group];
    if (known == nullptr || known->addresses != addresses) {
      if (known != nullptr) {
        state_->moved.push_back(std::move(known));
      }
      known = std::make_unique<State::Peer>(std::move(addresses));
    }
  }
}

void GrpcShardPeers::FetchShard(GroupId from, const v1::FetchShardRequest& request,
                                Done<v1::FetchShardResponse> done) {
  state_->CallGroup(from, request, std::move(done), [](auto& stub, auto& call, auto on_done) {
    stub.FetchShard(&call.context, &call.request, &call.response, std::move(on_done));
  });
}

void GrpcShardPeers::FetchCommands(GroupId from, const v1::FetchCommandsRequest& request,
                                   Done<v1::FetchCommandsResponse> done) {
  state_->CallGroup(from, request, std::move(done), [](auto& stub, auto& call, auto on_done) {
    stub.FetchCommands(&call.context, &call.request, &call.response, std::move(on_done));
  });
}

void GrpcShardPeers::ReleaseShard(GroupId from, const v1::ReleaseShardRequest& request,
                                  Done<v1::ReleaseShardResponse> done) {
  if (request.config_version() <= state_->config.version.value() &&
      state_->config.FindGroup(from) == nullptr) {
    // A group leaves only when it has let everything go.
    state_->executor.Post([done = std::move(done)]() mutable { done(v1::ReleaseShardResponse()); });
    return;
  }
  state_->CallGroup(from, request, std::move(done), [](auto& stub, auto& call, auto on_done) {
    stub.ReleaseShard(&call.context, &call.request, &call.response, std::move(on_done));
  });
}

void GrpcShardPeers::FinishMigrations(const v1::FinishMigrationsRequest& request,
                                      Done<v1::FinishMigrationsResponse> done) {
  state_->Run<v1::FinishMigrationsRequest, v1::FinishMigrationsResponse>(
      state_->shardctl, request, std::move(done),
      [](const std::shared_ptr<grpc::Channel>& channel, auto& call, auto on_done) {
        const std::shared_ptr<v1::ShardControl::Stub> stub = v1::ShardControl::NewStub(channel);
        stub->async()->FinishMigrations(
            &call.context, &call.request, &call.response,
            [stub, on_done](const grpc::Status& status) { on_done(status); });
      });
}

}  // namespace ballast::master
