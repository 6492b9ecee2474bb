// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/env/executor.h"
#include "common/raft/state_machine.h"
#include "common/types/error.h"
#include "protos/pool_service.pb.h"
#include "protos/shardctl_service.pb.h"
#include "services/shardctl/core/config_machine.h"

namespace ballast::shardctl {

struct WatchLimits {
  size_t calls_max = 4096;  // calls that wait; more are refused
  absl::Duration wait_max = absl::Seconds(30);
  int configurations_max = 64;              // in one answer
  size_t configuration_bytes_max = MiB(2);  // in one answer, but always at least one
};

// Calls that wait for news: WatchCalls and PoolWatches say what news is. `Request` has wait_ms.
//
// Guarantees: a call is answered as soon as there is news for it, else when its time is over; every
// call is answered, or its Done destroyed, exactly once.
// Concurrency: everything on `executor`. Lifetime: `executor` must have ended before this is
// destroyed; what still waits then is destroyed unanswered.
template <typename RequestType, typename AnswerType>
class LongPolls {
 public:
  using Request = RequestType;
  using Answer = AnswerType;
  using Done = absl::AnyInvocable<void(absl::StatusOr<Answer>)>;

  LongPolls(Executor& executor, WatchLimits limits) : executor_(executor), limits_(limits) {}
  virtual ~LongPolls() = default;

  // `id` is the caller's name for the call, not in use. RESOURCE_EXHAUSTED / OVERLOADED goes to
  // `done` when too many wait. `done` may run inside.
  void Add(uint64_t id, const Request& request, Done done) {
    CHECK(!calls_.contains(id));
    if (HasNews(request)) {
      done(AnswerTo(request));
      return;
    }
    if (calls_.size() >= limits_.calls_max) {
      v1::ErrorDetail detail;
      detail.set_reason(v1::REASON_OVERLOADED);
      detail.set_retry_after_ms(1000);
      done(MakeError(detail, "too many long polls are pending"));
      return;
    }
    const absl::Duration wait = std::min(absl::Milliseconds(request.wait_ms()), limits_.wait_max);
    Call& call = calls_[id];
    call.request = request;
    call.done = std::move(done);
    call.timer = executor_.RunAfter(wait, [this, id] { AnswerIfWaiting(id); });
  }

  // The caller has gone: answers CANCELLED if the call still waits.
  void Remove(uint64_t id) {
    if (calls_.contains(id)) {
      Finish(id, absl::CancelledError("the caller disconnected"));
    }
  }

  // There may be news. Answers whom it concerns in a task of its own, so that a burst of changes
  // wakes everybody once.
  void OnChange() {
    if (!std::exchange(wake_posted_, true)) {
      executor_.Post([this] { Wake(); });
    }
  }

  // Answers everybody with an error.
  void FailAll(const absl::Status& status) {
    while (!calls_.empty()) {
      Finish(calls_.begin()->first, status);
    }
  }

  size_t waiting() const { return calls_.size(); }
  const WatchLimits& limits() const { return limits_; }

 private:
  struct Call {
    Request request;
    Done done;
    Executor::TimerId timer;
  };

  virtual bool HasNews(const Request& request) const = 0;
  virtual absl::StatusOr<Answer> AnswerTo(const Request& request) = 0;

  void Finish(uint64_t id, absl::StatusOr<Answer> answer) {
    Call call = std::move(calls_.extract(id).mapped());
    executor_.Cancel(call.timer);
    call.done(std::move(answer));
  }

  void AnswerIfWaiting(uint64_t id) {
    const auto it = calls_.find(id);
    if (it != calls_.end()) Finish(id, AnswerTo(it->second.request));
  }

  void Wake() {
    wake_posted_ = false;
    std::vector<uint64_t> concerned;
    for (const auto& [id, call] : calls_) {
      if (HasNews(call.request)) {
        concerned.push_back(id);
      }
    }
    for (const uint64_t id : concerned) AnswerIfWaiting(id);
  }

  Executor& executor_;
  const WatchLimits limits_;
  std::map<uint64_t, Call> calls_;
  bool wake_posted_ = false;
};

// Watch calls. Answers hold configurations in order from the caller's next, without gaps; when the
// time is over, nothing new.
class WatchCalls final : public LongPolls<v1::WatchRequest, v1::WatchResponse> {
 public:
  WatchCalls(Executor& executor, const ConfigMachine& machine, WatchLimits limits = {})
      : LongPolls(executor, limits), machine_(machine) {}

 private:
  bool HasNews(const v1::WatchRequest& request) const override;
  absl::StatusOr<v1::WatchResponse> AnswerTo(const v1::WatchRequest& request) override;

  const ConfigMachine& machine_;
  v1::Registry registry_;  // the machine's as of the last answer that needed it
};

// WatchPool calls.
class PoolWatches final : public LongPolls<v1::WatchPoolRequest, v1::WatchPoolResponse> {
 public:
  PoolWatches(Executor& executor, const ConfigMachine& machine)
      : LongPolls(executor, {}), machine_(machine) {}

 private:
  bool HasNews(const v1::WatchPoolRequest& request) const override;
  absl::StatusOr<v1::WatchPoolResponse> AnswerTo(const v1::WatchPoolRequest& request) override;

  const ConfigMachine& machine_;
};

// The machine as the log sees it: tells those who wait of every change.
class WatchedMachine final : public StateMachine {
 public:
  WatchedMachine(ConfigMachine& machine, WatchCalls& calls, PoolWatches& pools)
      : machine_(machine), calls_(calls), pools_(pools) {}

  std::string Apply(RaftIndex index, absl::string_view command) override;
  std::vector<std::string> ImageNames() const override { return machine_.ImageNames(); }
  std::string TakeImage(const std::string& name) const override { return machine_.TakeImage(name); }
  absl::Status RestoreImage(const std::string& name, absl::string_view image) override;
  void Reset() override;
  absl::StatusOr<FeatureLevel> RequiredLevel(absl::string_view command) const override {
    return machine_.RequiredLevel(command);
  }

 private:
  void OnChange();

  ConfigMachine& machine_;
  WatchCalls& calls_;
  PoolWatches& pools_;
};

}  // namespace ballast::shardctl
