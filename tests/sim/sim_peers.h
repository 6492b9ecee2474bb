// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "common/types/error.h"
#include "services/master/leader/member.h"
#include "tests/sim/chunks/damaged_answer.h"
#include "tests/sim/sim_controllers.h"

namespace ballast::testing {

// Calls of one master to leaders of other groups and to the controllers. A call that is lost, on its way or
// back, fails after a while; some answers are damaged. Concurrency: one thread.
class SimPeers final : public master::ShardPeers {
 public:
  // Runs the task at the other end: later, never, or more than once.
  using Link = std::function<void(std::function<void()>)>;
  using AtMaster = std::function<void(master::Member&, const Link& back)>;
  struct Network {
    std::function<void(GroupId, AtMaster)> to_group;  // to some member's executor
    Link to_controllers;
    Link from_controllers;
  };

  SimPeers(Executor& executor, Rng& rng, SimControllers& controllers, Network network)
      : executor_(executor), rng_(rng), controllers_(controllers), network_(std::move(network)) {}

  void FetchShard(GroupId from, const v1::FetchShardRequest& request,
                  Done<v1::FetchShardResponse> done) override {
    Call<v1::FetchShardResponse>(from, std::move(done), [request](auto& sender, auto answer) {
      sender.FetchShard(request, std::move(answer));
    });
  }
  void FetchCommands(GroupId from, const v1::FetchCommandsRequest& request,
                     Done<v1::FetchCommandsResponse> done) override {
    Call<v1::FetchCommandsResponse>(from, std::move(done), [request](auto& sender, auto answer) {
      sender.FetchCommands(request, std::move(answer));
    });
  }
  void ReleaseShard(GroupId from, const v1::ReleaseShardRequest& request,
                    Done<v1::ReleaseShardResponse> done) override {
    Call<v1::ReleaseShardResponse>(from, std::move(done), [request](auto& sender, auto answer) {
      sender.ReleaseShard(request, std::move(answer));
    });
  }
  void FinishMigrations(const v1::FinishMigrationsRequest& request,
                        Done<v1::FinishMigrationsResponse> done) override {
    const auto arrive = Expect<v1::FinishMigrationsResponse>(std::move(done));
    const auto answer = [arrive, back = network_.from_controllers] {
      back([arrive] { arrive(v1::FinishMigrationsResponse()); });
    };
    network_.to_controllers(
        [&controllers = controllers_, request, answer] { controllers.Finish(request, answer); });
  }

 private:
  static constexpr absl::Duration kTimeout = absl::Milliseconds(400);

  // To be called when an answer arrives, also after this process has ended. The first one counts, or the timeout.
  template <typename Response>
  std::function<void(absl::StatusOr<Response>)> Expect(Done<Response> done) {
    const auto answer = [once = std::make_shared<Done<Response>>(std::move(done))](
                            absl::StatusOr<Response> response) {
      if (*once) std::exchange(*once, nullptr)(std::move(response));
    };
    executor_.RunAfter(kTimeout, [answer] { answer(absl::DeadlineExceededError("silence")); });
    return [this, answer, alive = std::weak_ptr<bool>(alive_)](absl::StatusOr<Response> sent) {
      if (alive.expired()) return;
      executor_.Post([answer, came = MaybeDamaged(rng_, std::move(sent))] { answer(came); });
    };
  }

  template <typename Response, typename Ask>
  void Call(GroupId group, Done<Response> done, Ask ask) {
    const auto arrive = Expect<Response>(std::move(done));
    network_.to_group(group, [ask, arrive](master::Member& member, const Link& back) {
      const auto answer = [arrive, back](absl::StatusOr<Response> response) {
        back([arrive, response] { arrive(response); });
      };
      member.leader() == nullptr ? answer(NotLeaderError(""))
                                 : ask(member.leader()->sender, answer);
    });
  }

  Executor& executor_;
  Rng& rng_;
  SimControllers& controllers_;
  const Network network_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ballast::testing
