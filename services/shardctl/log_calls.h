// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/check.h"
#include "common/env/executor.h"
#include "common/raft/log/log_rpcs.h"
#include "common/raft/replicated_log.h"
#include "common/rpc/server/direct_call.h"
#include "common/rpc/server/grpc_server.h"
#include "common/rpc/trust/process_security.h"
#include "common/types/error.h"
#include "common/types/ids.h"
#include "protos/shardctl_service.pb.h"
#include "services/shardctl/core/command.h"

namespace ballast::shardctl {

// How shardctl's services use its replicated log: a change is proposed and answered when it is
// applied, a read waits for a read barrier, a long poll waits for news behind one.
//
// Guarantees: mutations are answered OK only when committed and applied; reads show at least
// everything acknowledged before they were called. Reactions of gRPC never block; a call is
// finished exactly once, also when the log drops it. When this node stops being leader, long polls
// end with NOT_LEADER.
// Concurrency: Mutate, Read and Poll on gRPC's threads; Attach and Detach on `executor`, on which
// all functions passed in run.
// Ownership: `executor` must run until the gRPC server has shut down, and have ended before this is
// destroyed. Polls passed in outlive it.
class LogCalls {
 public:
  struct Hooks {
    // Called when nobody can wait any longer, with the reason.
    std::function<void(const absl::Status&)> fail_polls;
    // Returns host:port of all controllers, on any thread.
    std::function<std::vector<std::string>()> controllers;
    // While this node leads, it can refuse a call that needs the leader.
    std::function<absl::Status(const Caller&)> check_caller;
  };

  LogCalls(Executor& executor, LogRpcs::Facts facts, Hooks hooks)
      : rpcs_(executor, std::move(facts), [this] { return log_; }), hooks_(std::move(hooks)) {}

  const std::string& cluster_id() const { return rpcs_.facts().cluster_id; }

  template <typename Response>
  void AddControllers(Response& response) const {
    if constexpr (requires { response.add_controllers(""); }) {
      for (const std::string& address : hooks_.controllers()) response.add_controllers(address);
    }
  }

  // From now on calls are served from `log` (before: NOT_READY). Takes the log's role observer.
  void Attach(ReplicatedLog& log) {
    CHECK(log_ == nullptr);
    log_ = &log;
    log.SetRoleObserver([this](const ReplicatedLog::State& state) {
      if (log_ != nullptr && state.role != ReplicatedLog::Role::kLeader) {
        hooks_.fail_polls(rpcs_.WithHint(NotLeaderError("")));
      }
    });
  }
  // Afterwards the log is not used; waiting calls have been answered, later ones get NOT_READY.
  void Detach() {
    log_ = nullptr;
    hooks_.fail_polls(rpcs_.NotServing());
  }

  // Proposes the request's command; `fill(log::Result)` makes the response once it is applied.
  template <typename Request, typename Fill>
  grpc::ServerUnaryReactor* Mutate(grpc::CallbackServerContext* context, const Request& request,
                                   Fill fill) {
    const auto command = CommandOf(request);
    return rpcs_.Start(context, command.status(),
                       MakeError(v1::REASON_OUTCOME_UNKNOWN, "shardctl is stopping"),
                       [this, caller = CallerOf(*context),
                        bytes = command.ok() ? command->SerializeAsString() : std::string(),
                        grows = command.ok() && Grows(*command),
                        fill = std::move(fill)](UnaryAnswer answer) mutable {
                         if (log_ == nullptr) {
                           answer.Finish(rpcs_.NotServing());
                           return;
                         }
                         // A follower names the leader instead, whose disk may have space.
                         if (log_->state().role == ReplicatedLog::Role::kLeader) {
                           absl::Status refusal = hooks_.check_caller(caller);
                           if (grows) refusal.Update(log_->room().growth);
                           if (!refusal.ok()) return answer.Finish(refusal);
                         }
                         Submit(std::move(answer), std::move(bytes), std::move(fill));
                       });
  }

  // `fill()` makes the response, or says why there is none.
  template <typename Fill>
  grpc::ServerUnaryReactor* Read(grpc::CallbackServerContext* context, Fill fill) {
    return rpcs_.Start(context, [this, caller = CallerOf(*context),
                                 fill = std::move(fill)](UnaryAnswer answer) mutable {
      BehindBarrier(
          caller, std::move(answer),
          [fill = std::move(fill)](UnaryAnswer behind) mutable { behind.Finish(fill()); });
    });
  }

  // Read, from the state as it is here: without a barrier, and so also without a leader.
  template <typename Fill>
  grpc::ServerUnaryReactor* ReadStale(grpc::CallbackServerContext* context, Fill fill) {
    return rpcs_.Start(context, [this, fill = std::move(fill)](UnaryAnswer answer) mutable {
      answer.Finish(log_ == nullptr ? rpcs_.NotServing() : fill());
    });
  }

  // Read, for callers that cannot know the cluster id.
  template <typename Fill>
  grpc::ServerUnaryReactor* ReadWithoutClusterId(grpc::CallbackServerContext* context, Fill fill) {
    UnaryAnswer answer(context, rpcs_.NotServing());
    grpc::ServerUnaryReactor* const reactor = answer.reactor();
    rpcs_.executor().Post([this, answer = std::move(answer), fill = std::move(fill)]() mutable {
      rpcs_.BehindBarrier(std::move(answer), [fill = std::move(fill)](UnaryAnswer behind) mutable {
        behind.Finish(fill());
      });
    });
    return reactor;
  }

  // `decide()` sees the current state, makes the response and returns the command that has to be
  // applied before it is sent, if any.
  using Decision = std::function<absl::StatusOr<std::optional<log::Command>>()>;
  grpc::ServerUnaryReactor* Decide(grpc::CallbackServerContext* context, Decision decide) {
    return DecidePoll(
        context, [] { return false; }, std::move(decide));
  }

  // Decide, for frequent polls. While this node leads and `unchanged()` holds, the caller learns nothing
  // new, so `decide` runs without a barrier, which would cost a message to every voter. It must then
  // return no command.
  grpc::ServerUnaryReactor* DecidePoll(grpc::CallbackServerContext* context,
                                       std::function<bool()> unchanged, Decision decide) {
    return rpcs_.Start(
        context, [this, caller = CallerOf(*context), unchanged = std::move(unchanged),
                  decide = std::move(decide)](UnaryAnswer answer) {
          if (log_ != nullptr && log_->state().role == ReplicatedLog::Role::kLeader &&
              unchanged() && hooks_.check_caller(caller).ok()) {
            return answer.Finish(decide().status());
          }
          DecideBehindBarrier(caller, std::move(answer), decide);
        });
  }

  // Answers how this member is, leader or not.
  grpc::ServerUnaryReactor* Describe(grpc::CallbackServerContext* context,
                                     v1::GetControllerStatusResponse* response) {
    return rpcs_.Start(context, [this, response](UnaryAnswer answer) {
      for (const auto& [node, address] : rpcs_.VoterAddresses()) {
        v1::ControllerAddress* const member = response->add_members();
        member->set_node_id(node.value());
        member->set_address(address);
      }
      answer.Finish(rpcs_.DescribeMember(*response) ? absl::OkStatus() : rpcs_.NotServing());
    });
  }

  // Waits in `polls` (LongPolls).
  template <typename Polls>
  grpc::ServerUnaryReactor* Poll(grpc::CallbackServerContext* context, Polls& polls,
                                 const typename Polls::Request* request,
                                 typename Polls::Answer* response) {
    if (const absl::Status status = CheckClusterId(*context, cluster_id()); !status.ok()) {
      return FinishNow(context, status);
    }
    const uint64_t id = next_poll_.fetch_add(1);
    auto* const reactor = new PollReactor<Polls>(rpcs_.executor(), polls, id);
    auto wait = [this, id, context, &polls, request = *request, response](UnaryAnswer answer) {
      // OnCancel may have come before there was a call to remove.
      if (context->IsCancelled())
        return answer.Finish(absl::CancelledError("the caller disconnected"));
      polls.Add(id, request, [this, answer = std::move(answer), response](auto news) mutable {
        const absl::Status status = news.status();
        if (status.ok()) {
          *response = *std::move(news);
          AddControllers(*response);
        }
        answer.Finish(status);
      });
    };
    rpcs_.executor().Post([this, caller = CallerOf(*context), wait = std::move(wait),
                           answer = UnaryAnswer(reactor, rpcs_.NotServing())]() mutable {
      BehindBarrier(caller, std::move(answer), std::move(wait));
    });
    return reactor;
  }

 private:
  template <typename Then>
  void BehindBarrier(const Caller& caller, UnaryAnswer answer, Then then) {
    rpcs_.BehindBarrier(std::move(answer),
                        [this, caller, then = std::move(then)](UnaryAnswer behind) mutable {
                          if (const absl::Status known = hooks_.check_caller(caller); !known.ok())
                            return behind.Finish(known);
                          then(std::move(behind));
                        });
  }

  void DecideBehindBarrier(const Caller& caller, UnaryAnswer answer, Decision decide) {
    BehindBarrier(
        caller, std::move(answer), [this, decide = std::move(decide)](UnaryAnswer behind) {
          const absl::StatusOr<std::optional<log::Command>> command = decide();
          if (command.ok() && command->has_value()) {
            Submit(std::move(behind), (*command)->SerializeAsString(), [](const log::Result&) {});
          } else {
            behind.Finish(command.status());
          }
        });
  }

  template <typename Fill>
  void Submit(UnaryAnswer answer, std::string command, Fill fill) {
    log_->Propose(std::move(command), [this, answer = std::move(answer), fill = std::move(fill)](
                                          absl::StatusOr<ReplicatedLog::Applied> applied) mutable {
      if (!applied.ok()) {
        answer.Finish(rpcs_.WithHint(applied.status()));
        return;
      }
      log::Result result;
      CHECK(result.ParseFromString(applied->result));
      const absl::Status status = StatusOf(result);
      if (status.ok()) {
        fill(result);
      }
      answer.Finish(status);
    });
  }

  // Tells the polls when its caller goes. Deletes itself when gRPC has done with it.
  template <typename Polls>
  class PollReactor final : public grpc::ServerUnaryReactor {
   public:
    PollReactor(Executor& executor, Polls& polls, uint64_t id)
        : executor_(executor), polls_(polls), id_(id) {}
    void OnCancel() override {
      executor_.Post([&polls = polls_, id = id_] { polls.Remove(id); });
    }
    void OnDone() override { delete this; }

   private:
    Executor& executor_;
    Polls& polls_;
    const uint64_t id_;
  };

  LogRpcs rpcs_;
  const Hooks hooks_;
  std::atomic<uint64_t> next_poll_{1};
  ReplicatedLog* log_ = nullptr;  // owned by the executor
};

}  // namespace ballast::shardctl
