// SPDX-License-Identifier: Apache-2.0
#include "services/master/rpc/peer_services.h"

#include <deque>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "common/rpc/server/direct_call.h"
#include "common/rpc/server/grpc_server.h"
#include "common/rpc/status_bridge.h"
#include "common/types/error.h"
#include "protos/chunkserver_control_service.grpc.pb.h"
#include "protos/internal/migration_service.grpc.pb.h"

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

}  // namespace

std::unique_ptr<grpc::Service> MakeHeartbeatService(Member& member, std::string cluster_id) {
  return std::make_unique<HeartbeatService>(member, std::move(cluster_id));
}

std::unique_ptr<grpc::Service> MakeMigrationService(Member& member, LogRpcs::Facts facts) {
  return std::make_unique<MigrationService>(member, std::move(facts));
}

}  // namespace ballast::master
