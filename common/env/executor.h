// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <tuple>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"

namespace ballast {

using Task = absl::AnyInvocable<void()>;

// Runs tasks one after another, in the order in which they were posted. One executor owns one
// piece of state, which therefore needs no lock (STYLE: one owner per state).
//
// Concurrency: all methods may be called from any thread, also from a running task. A task never
// runs inside Post or RunAfter.
// Lifetime: tasks that have not begun when the executor is destroyed are destroyed unrun; the
// destructor waits for the running one. Nothing may be posted during or after destruction.
class Executor {
 public:
  using TimerId = uint64_t;

  virtual ~Executor() = default;

  virtual void Post(Task task) = 0;

  // Runs `task` once after at least `delay`. Timers that are due run in order of their due times.
  virtual TimerId RunAfter(absl::Duration delay, Task task) = 0;

  // Like Post and RunAfter, but the task may overtake those that are not urgent. For short tasks
  // whose lateness other machines would take for a failure.
  virtual void PostUrgent(Task task) { Post(std::move(task)); }
  virtual TimerId RunUrgentAfter(absl::Duration delay, Task task) {
    return RunAfter(delay, std::move(task));
  }

  // A timer that has not begun will not run. Unknown and finished ids are ignored.
  virtual void Cancel(TimerId id) = 0;
};

// One thread of its own, named `name` (15 characters at most are visible in tools).
std::unique_ptr<Executor> MakeThreadExecutor(const std::string& name);

// Runs tasks on any of `threads` threads, in no particular order: for blocking disk work.
// Post never blocks; the number of queued tasks is bounded by whoever posts.
// Lifetime: as Executor.
class ThreadPool {
 public:
  ThreadPool(const std::string& name, int threads);
  ~ThreadPool();
  ThreadPool(const ThreadPool&) = delete;
  ThreadPool& operator=(const ThreadPool&) = delete;
  void Post(Task task);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

// Keeps callbacks from touching an object that is gone: what Guard returns does nothing once this
// is destroyed. Make it the last member, so that it goes first.
//
// Concurrency: callbacks run on the executor on which this is destroyed. Copying copies nothing: every
// object has a life of its own.
class Lifetime {
 public:
  Lifetime() = default;
  Lifetime(const Lifetime&) = delete;
  Lifetime& operator=(const Lifetime&) = delete;

  template <typename F>
  auto Guard(F f) const {
    return [alive = std::weak_ptr<const bool>(alive_), f = std::move(f)](auto&&... args) mutable {
      if (!alive.expired()) {
        f(std::forward<decltype(args)>(args)...);
      }
    };
  }

 private:
  std::shared_ptr<const bool> alive_ = std::make_shared<const bool>(true);
};

// A function that runs later on an executor: however often that is asked for until then, once. It
// does not run after this object's end. Concurrency: everything on the executor.
class LaterRun {
 public:
  LaterRun(Executor& executor, std::function<void()> run)
      : executor_(executor), run_(std::move(run)) {}

  // In one of the executor's next turns.
  void Soon() {
    if (!std::exchange(posted_, true)) {
      executor_.Post(life_.Guard([this] {
        posted_ = false;
        run_();
      }));
    }
  }
  // After `delay`, unless an earlier call's time is not over yet.
  void After(absl::Duration delay) {
    if (!std::exchange(timed_, true)) {
      executor_.RunAfter(delay, life_.Guard([this] {
        timed_ = false;
        run_();
      }));
    }
  }

 private:
  Executor& executor_;
  const std::function<void()> run_;
  bool posted_ = false;
  bool timed_ = false;
  Lifetime life_;
};

// Runs the task on the executor and waits until it is done. Not from one of its own tasks.
inline void RunAndWait(Executor& executor, Task task) {
  absl::Notification done;
  executor.Post([&] {
    task();
    done.Notify();
  });
  done.WaitForNotification();
}

// Destroys an Executor or a ThreadPool, which waits for its running tasks. Unlike with reset(),
// `executor` stays set until then, so those tasks can still post through it.
template <typename T>
void StopExecutor(std::unique_ptr<T>& executor) {
  executor.get_deleter()(executor.get());
  std::ignore = executor.release();
}

}  // namespace ballast
