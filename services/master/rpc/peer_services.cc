// SPDX-License-Identifier: Apache-2.0
#include "services/master/rpc/peer_services.h"

#include <deque>
#include <map>
#include <set>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/peers/controller_route.h"
#include "common/rpc/peers/patience.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/server/direct_call.h"
#include "common/rpc/server/grpc_server.h"
#include "common/rpc/status_bridge.h"
#include "common/types/error.h"
#include "protos/chunkserver_control_service.grpc.pb.h"
#include "protos/internal/migration_service.grpc.pb.h"
#include "protos/shardctl_service.grpc.pb.h"

namespace ballast::master {
namespace {

// Replies that wait for the network; unsolicited ones beyond this are refused.
constexpr size_t kRepliesMax = 16;
// Heartbeats without news wait this long for others, so that many servers do not wake the executor
// each on their own: of what 10,000 of them cost, most is switching threads.
constexpr absl::Duration kIdleWait = absl::Milliseconds(20);

// Nothing but "still here".
bool IsIdle(const v1::Heartbeat& heartbeat) {
  return heartbeat.shards().empty() && heartbeat.results().empty() &&
         heartbeat.server_id().empty() && heartbeat.health() == v1::SERVER_HEALTH_OK;
}

// Idle heartbeats on their way to the executor. Of a stream there is one at a time at most, so
// nothing overtakes anything of the same stream.
class IdleBatch {
 public:
  explicit IdleBatch(Executor& executor) : executor_(executor) {}

  // Calls `take` on the executor within kIdleWait.
  void Add(Task take) {
    absl::MutexLock lock(&mu_);
    waiting_.push_back(std::move(take));
    if (waiting_.size() == 1) {
      executor_.RunAfter(kIdleWait, [this] { Run(); });
    }
  }

 private:
  void Run() {
    std::vector<Task> tasks;
    {
      absl::MutexLock lock(&mu_);
      tasks.swap(waiting_);
    }
    for (Task& task : tasks) {
      task();
    }
  }

  Executor& executor_;
  absl::Mutex mu_;
  std::vector<Task> waiting_ ABSL_GUARDED_BY(mu_);
};

// One stream. gRPC's events come on its threads and go to the executor as tasks; the leader's
// answers come from the executor. It keeps itself alive until gRPC is done with it and the executor
// has told the leader.
class StreamReactor final : public grpc::ServerBidiReactor<v1::Heartbeat, v1::HeartbeatReply>,
                            public HeartbeatSink {
 public:
  static StreamReactor* Start(Member& member, IdleBatch& idle) {
    auto reactor = std::make_shared<StreamReactor>(member, idle);
    reactor->self_ = reactor;
    reactor->StartRead(&reactor->heartbeat_);
    return reactor.get();
  }

  StreamReactor(Member& member, IdleBatch& idle) : member_(member), idle_(idle) {}

  // --- HeartbeatSink, on the executor ---
  void Answer(v1::HeartbeatReply reply) override {
    absl::MutexLock lock(&mu_);
    if (!finished_) {
      Enqueue(std::move(reply));
      StartRead(&heartbeat_);
    }
  }
  bool Push(v1::HeartbeatReply reply) override {
    absl::MutexLock lock(&mu_);
    if (finished_ || replies_.size() >= kRepliesMax) {
      return false;
    }
    Enqueue(std::move(reply));
    return true;
  }
  void Close(const absl::Status& status) override { FinishOnce(ToGrpc(status)); }

  // --- gRPC's threads ---
  void OnReadDone(bool ok) override {
    if (!ok) {
      FinishOnce(grpc::Status::OK);
      return;
    }
    auto heartbeat = std::make_shared<v1::Heartbeat>();
    heartbeat->Swap(&heartbeat_);
    const bool idle = IsIdle(*heartbeat);
    Task take = [reactor = self_, heartbeat = std::move(heartbeat)]() mutable {
      reactor->stream_ =
          reactor->member_.OnStreamHeartbeat(reactor->stream_, *reactor, std::move(heartbeat));
    };
    if (idle) {
      idle_.Add(std::move(take));
    } else {
      member_.executor().Post(std::move(take));
    }
  }
  void OnWriteDone(bool ok) override {
    absl::MutexLock lock(&mu_);
    replies_.pop_front();
    if (finished_) {
      Finish(status_);
    } else if (!ok) {
      replies_.clear();  // the read fails, too, and finishes
    } else if (!replies_.empty()) {
      StartWrite(&replies_.front());
    }
  }
  void OnCancel() override { FinishOnce(grpc::Status::CANCELLED); }
  void OnDone() override {
    member_.executor().Post(
        [reactor = std::move(self_)] { reactor->member_.OnStreamEnded(reactor->stream_); });
  }

 private:
  void Enqueue(v1::HeartbeatReply reply) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    replies_.push_back(std::move(reply));
    if (replies_.size() == 1) {
      StartWrite(&replies_.front());
    }
  }
  // Finishes once, now or after the write that is under way; nothing is started afterwards.
  void FinishOnce(grpc::Status status) {
    absl::MutexLock lock(&mu_);
    if (std::exchange(finished_, true)) {
      return;
    }
    if (replies_.empty()) {
      Finish(status);
    } else {
      status_ = std::move(status);
    }
  }

  Member& member_;
  IdleBatch& idle_;
  std::shared_ptr<StreamReactor> self_;  // until OnDone
  v1::Heartbeat heartbeat_;              // being read
  uint64_t stream_ = 0;                  // owned by the executor

  absl::Mutex mu_;
  std::deque<v1::HeartbeatReply> replies_ ABSL_GUARDED_BY(mu_);  // the first is being written
  bool finished_ ABSL_GUARDED_BY(mu_) = false;
  grpc::Status status_ ABSL_GUARDED_BY(mu_);
};

class HeartbeatService final : public v1::ChunkServerControl::CallbackService {
 public:
  HeartbeatService(Member& member, std::string cluster_id)
      : member_(member), cluster_id_(std::move(cluster_id)), idle_(member.executor()) {}

  grpc::ServerBidiReactor<v1::Heartbeat, v1::HeartbeatReply>* HeartbeatStream(
      grpc::CallbackServerContext* context) override {
    if (const absl::Status status = CheckClusterId(*context, cluster_id_); !status.ok()) {
      class Refusal final : public grpc::ServerBidiReactor<v1::Heartbeat, v1::HeartbeatReply> {
       public:
        explicit Refusal(const grpc::Status& refusal) { Finish(refusal); }
        void OnDone() override { delete this; }
      };
      return new Refusal(ToGrpc(status));
    }
    return StreamReactor::Start(member_, idle_);
  }

  grpc::ServerUnaryReactor* SendHeartbeat(grpc::CallbackServerContext* context,
                                          const v1::Heartbeat* request,
                                          v1::HeartbeatReply* response) override {
    if (const absl::Status status = CheckClusterId(*context, cluster_id_); !status.ok()) {
      return FinishNow(context, status);
    }
    grpc::ServerUnaryReactor* const reactor = context->DefaultReactor();
    // What is dropped was being taken in when the term ended.
    member_.executor().Post([this, response, heartbeat = std::make_shared<v1::Heartbeat>(*request),
                             answer = UnaryAnswer(reactor, NotLeaderError(""))]() mutable {
      member_.OnUnaryHeartbeat(heartbeat, [response, answer = std::move(answer)](
                                              absl::StatusOr<v1::HeartbeatReply> reply) mutable {
        if (reply.ok()) {
          *response = *std::move(reply);
        }
        answer.Finish(reply.status());
      });
    });
    return reactor;
  }

  grpc::ServerUnaryReactor* FindStripe(grpc::CallbackServerContext* context,
                                       const v1::FindStripeRequest* request,
                                       v1::Stripe* response) override {
    if (const absl::Status status = CheckClusterId(*context, cluster_id_); !status.ok()) {
      return FinishNow(context, status);
    }
    grpc::ServerUnaryReactor* const reactor = context->DefaultReactor();
    member_.executor().Post([this, response, chunk = ChunkHandle(request->handle()),
                             for_view = request->for_view(),
                             answer = UnaryAnswer(reactor, NotLeaderError(""))]() mutable {
      absl::StatusOr<v1::Stripe> stripe = member_.FindStripe(chunk, for_view);
      if (stripe.ok()) *response = *stripe;
      answer.Finish(stripe.status());
    });
    return reactor;
  }

 private:
  Member& member_;
  const std::string cluster_id_;
  IdleBatch idle_;
};

class MigrationService final : public v1::Migration::CallbackService {
 public:
  using Reactor = grpc::ServerUnaryReactor;
  using Context = grpc::CallbackServerContext;

  MigrationService(Member& member, LogRpcs::Facts facts)
      : member_(member),
        rpcs_(member.executor(), std::move(facts), [this] { return member_.proposer().log(); }) {}

  Reactor* FetchShard(Context* context, const v1::FetchShardRequest* request,
                      v1::FetchShardResponse* response) override {
    return AskSender(context, request, response, [request](ShardSender& sender, auto done) {
      sender.FetchShard(*request, std::move(done));
    });
  }

  Reactor* FetchCommands(Context* context, const v1::FetchCommandsRequest* request,
                         v1::FetchCommandsResponse* response) override {
    return AskSender(context, request, response, [request](ShardSender& sender, auto done) {
      sender.FetchCommands(*request, std::move(done));
    });
  }

  Reactor* ReleaseShard(Context* context, const v1::ReleaseShardRequest* request,
                        v1::ReleaseShardResponse* response) override {
    return AskSender(context, request, response, [request](ShardSender& sender, auto done) {
      sender.ReleaseShard(*request, std::move(done));
    });
  }

 private:
  // ask(sender, done) at the leader; done(status or response) answers.
  template <typename Request, typename Response, typename Ask>
  Reactor* AskSender(Context* context, const Request* request, Response* response, Ask ask) {
    return rpcs_.Start(
        context, [this, request, response, ask = std::move(ask)](UnaryAnswer answer) mutable {
          if (member_.leader() == nullptr) {
            answer.Finish(NotLeaderError(rpcs_.LeaderAddress()));
            return;
          }
          const GroupId group = member_.leader()->machine().group();
          if (request->from_group() != 0 && request->from_group() != group.value()) {
            answer.Finish(NotReadyError(
                absl::StrCat("this is group ", group.value(), ", not ", request->from_group()),
                absl::Seconds(1)));
            return;
          }
          ask(member_.leader()->sender,
              [this, response, answer = std::move(answer)](absl::StatusOr<Response> made) mutable {
                if (made.ok()) {
                  *response = *std::move(made);
                }
                answer.Finish(made.ok() ? absl::OkStatus() : rpcs_.WithHint(made.status()));
              });
        });
  }

  Member& member_;
  LogRpcs rpcs_;
};

// Long enough for a piece of an image, or for a sync of the sender's log.
constexpr absl::Duration kTimeout = absl::Seconds(3);

}  // namespace

std::unique_ptr<grpc::Service> MakeHeartbeatService(Member& member, std::string cluster_id) {
  return std::make_unique<HeartbeatService>(member, std::move(cluster_id));
}

std::unique_ptr<grpc::Service> MakeMigrationService(Member& member, LogRpcs::Facts facts) {
  return std::make_unique<MigrationService>(member, std::move(facts));
}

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

  // `method(stub, call, on_done)` begins the call. The stub lives until it ends.
  template <typename Service, typename Request, typename Response, typename Method>
  void Run(Peer& to, const Request& request, Done<Response> done, Method method) {
    auto call = std::make_shared<Call<Request, Response>>();
    call->request = request;
    call->done = std::move(done);
    PrepareContext(call->context, cluster_id, AdaptedTimeout(kTimeout));
    {
      absl::MutexLock lock(&mu);
      running.insert(&call->context);
    }
    const std::string address = to.route.current();
    const std::shared_ptr<typename Service::Stub> stub = Service::NewStub(channels.Get(address));
    method(*stub->async(), *call,
           [self = this->shared_from_this(), stub, call, &to, address](const grpc::Status& status) {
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
    Run<v1::Migration>(*known->second, request, std::move(done), method);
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
  state_->Run<v1::ShardControl>(
      state_->shardctl, request, std::move(done), [](auto& stub, auto& call, auto on_done) {
        stub.FinishMigrations(&call.context, &call.request, &call.response, std::move(on_done));
      });
}

}  // namespace ballast::master
