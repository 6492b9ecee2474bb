// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "client/public/cancellation.h"
#include "client/public/options.h"
#include "common/base/delay_estimator.h"
#include "common/base/rng.h"
#include "common/base/steady_time.h"
#include "common/rpc/peers/patience.h"

namespace ballast::client {

// How slow the cluster is for one client. Only calls that succeed count, so a server that hangs
// lengthens no timeout. Thread-safe.
class CallPace {
 public:
  void OnSuccess(SteadyTime begin, SteadyTime now) {
    if (now - begin < kUsual) return;
    absl::MutexLock lock(&mu_);
    delays_.Record(now - begin, now.SinceOrigin());
  }

  // The factor, at least 1, for timeouts that were chosen for a quiet cluster.
  double Factor(SteadyTime now) const {
    absl::MutexLock lock(&mu_);
    const absl::Duration timeout = TimeoutFor(kQuiet, delays_.Get(now.SinceOrigin()), kLongest);
    return absl::FDivDuration(std::max(timeout, AdaptedTimeout(kQuiet)), kQuiet);
  }

 private:
  static constexpr absl::Duration kUsual = absl::Milliseconds(100);
  static constexpr absl::Duration kQuiet = absl::Seconds(1);
  static constexpr absl::Duration kLongest = absl::Seconds(20);

  mutable absl::Mutex mu_;
  DelayEstimator delays_ ABSL_GUARDED_BY(mu_);
};

// When and whether to try a failed call again. Pure: no clock, no waiting, no channel; the caller
// says how many tries it made and how long ago it began, and does the waiting itself.

// What one try tells about the operation.
enum class TryOutcome {
  kSuccess,
  kFinal,        // refused for good; trying again cannot help
  kNotExecuted,  // this try did nothing, and another one may succeed
  kUnknown,      // this try may have taken effect; only the same request id may be tried again
};

// Of a status that a Ballast server or the transport gave. Errors with one of our reasons are taken
// at their word; bare UNAVAILABLE, DEADLINE_EXCEEDED, CANCELLED, UNKNOWN, INTERNAL and
// RESOURCE_EXHAUSTED come from the transport and leave the outcome open.
TryOutcome OutcomeOf(const absl::Status& status);

// What is left of `total` for the last try.
constexpr absl::Duration kLastTry = absl::Milliseconds(200);

struct RetryDecision {
  bool retry = false;
  absl::Duration wait;  // before the next try; 0 if `retry` is false
};

// True for a NOT_LEADER that names the leader, and a WRONG_GROUP: the caller knows better at once.
bool IsRoutingHint(const absl::Status& status);

// After `tries` >= 1 tries that began `elapsed` ago, the last of which gave `status` (not OK), and the
// `hints` before it routing hints.
//
// The wait is uniform in [half, full] of first_wait * 2^(tries - 1), cut at wait_max and at a quarter
// of what has passed (at the beginning: at 100 ms, and behind a routing hint at 5), and never below the
// server's hint.retry_after_ms. Three routing hints in a row cost no wait and count as no try. A wait
// that would end past `total` is shortened, so that the last try comes just before the end (kLastTry). Stops when the outcome is final, tries_max is reached or `total` is over.
RetryDecision DecideRetry(const RetryLimits& limits, int tries, absl::Duration elapsed,
                          const absl::Status& status, Rng& rng, int hints = 0);

// What the retry loops of one client share. Thread-safe.
struct RetryEnvironment {
  Pacer& pacer;
  std::function<void(absl::string_view)> on_waiting;  // may be empty; see ClientOptions
  std::atomic<uint64_t> next_seed;                    // each loop's jitter has a seed of its own
  CallPace pace = {};
};

// One operation's tries: counts them, waits between them, reports long waits, and remembers
// whether one of them may have taken effect.
//
//   RetryLoop loop(env, limits, cancel);
//   while (true) {
//     status = Try();
//     if (status.ok() || !loop.Again(status)) return ...;
//   }
//
// Concurrency: one thread. Lifetime: environment and token must outlive it.
class RetryLoop {
 public:
  RetryLoop(RetryEnvironment& env, const RetryLimits& limits, const Cancellation* cancel);

  // After a failed try: waits as the policy says and returns true, or returns false because another
  // try is useless, too late or no longer wanted.
  bool Again(const absl::Status& status);

  // As Again, but for a failure before anything was sent: it leaves no doubt about the outcome.
  bool AgainUnsent(const absl::Status& status);

  // A part of the operation is done, and the rest gets the total time again. Not for mutations.
  void OnProgress() { begin_ = env_.pacer.Now(); }

  // Deadline of the next try: `at_most`, or what is left of the total time.
  absl::Duration TryTimeout(absl::Duration at_most) const;

  // True if some try so far may have taken effect.
  bool any_unknown() const { return any_unknown_; }
  int tries() const { return tries_; }
  absl::Duration elapsed() const { return env_.pacer.Now() - begin_; }
  // "after 7 tries in 3.2s: ..." in front of the last error, code and reason kept; the error itself
  // if there was one try only.
  absl::Status Explain(const absl::Status& last) const;

 private:
  absl::Duration Total(SteadyTime now) const;

  RetryEnvironment& env_;
  const RetryLimits limits_;
  const Cancellation* const cancel_;
  Rng rng_;
  SteadyTime begin_;
  std::optional<SteadyTime> last_report_;
  bool any_unknown_ = false;
  int tries_ = 0;
  int hints_ = 0;  // routing hints that the latest tries got, in a row
};

// `status` with `prefix` in front of its text; code and reason kept.
absl::Status Annotate(const absl::Status& status, absl::string_view prefix);

// While it exists, the calls of this thread that have the limits `usual` retry for `total` instead. A shared
// client can thus work with the time limit of each of its callers. The innermost scope counts.
class RetryScope {
 public:
  RetryScope(const RetryLimits& usual, absl::Duration total)
      : usual_(usual), total_(total), outer_(std::exchange(current_, this)) {}
  // Continues the Current() of another thread, which outlives this scope.
  explicit RetryScope(const RetryScope* other) : outer_(std::exchange(current_, other)) {}
  ~RetryScope() { current_ = outer_; }
  RetryScope(const RetryScope&) = delete;
  RetryScope& operator=(const RetryScope&) = delete;

  // Null outside any scope.
  static const RetryScope* Current() { return current_; }

  // The limits that a call with `limits` has on this thread.
  static RetryLimits Apply(RetryLimits limits) {
    if (current_ != nullptr && limits.total == current_->usual_.total &&
        limits.total_if_slow == current_->usual_.total_if_slow) {
      limits.total = current_->total_;
      limits.total_if_slow = absl::ZeroDuration();
      limits.space_wait.reset();
    }
    return limits;
  }

 private:
  static inline thread_local const RetryScope* current_ = nullptr;

  const RetryLimits usual_ = {};
  const absl::Duration total_ = absl::ZeroDuration();
  const RetryScope* const outer_;
};

}  // namespace ballast::client
