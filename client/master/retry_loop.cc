// SPDX-License-Identifier: Apache-2.0
#include "client/master/retry_loop.h"

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/types/error.h"

namespace ballast::client {
namespace {

constexpr absl::Duration kReportAfter = absl::Seconds(1);
constexpr absl::Duration kReportEvery = absl::Seconds(5);
constexpr uint64_t kSeedStride = 0x9E3779B97F4A7C15;

// Tries in a row that may follow a routing hint without a pause. Two members that each name the other must
// not make the caller spin.
constexpr int kHintsWithoutWait = 3;

// Doubling more often than this would only overflow; wait_max cuts long before.
constexpr int kDoublingsMax = 30;

// A group is without a leader for less than a second: nobody should sleep through its return.
constexpr absl::Duration kShortWait = absl::Milliseconds(100);
// A shard on its way between two groups, which name each other, is without one for some milliseconds.
constexpr absl::Duration kHandOverWait = absl::Milliseconds(5);

}  // namespace

RetryLoop::RetryLoop(RetryEnvironment& env, const RetryLimits& limits, const Cancellation* cancel)
    : env_(env),
      limits_(RetryScope::Apply(limits)),
      cancel_(cancel),
      rng_(env.next_seed.fetch_add(kSeedStride)),
      begin_(env.pacer.Now()) {}

bool RetryLoop::Again(const absl::Status& status) {
  any_unknown_ |= OutcomeOf(status) == TryOutcome::kUnknown;
  return AgainUnsent(status);
}

bool RetryLoop::AgainUnsent(const absl::Status& status) {
  ++tries_;
  if (cancel_ != nullptr && cancel_->cancelled()) {
    return false;
  }
  const SteadyTime now = env_.pacer.Now();
  RetryLimits limits = limits_;
  limits.total = Total(now);
  const RetryDecision decision = DecideRetry(limits, tries_, now - begin_, status, rng_, hints_);
  hints_ = IsRoutingHint(status) ? hints_ + 1 : 0;
  if (!decision.retry) {
    return false;
  }
  const bool long_wait = now + decision.wait - begin_ > kReportAfter;
  if (env_.on_waiting && long_wait && (!last_report_ || now - *last_report_ >= kReportEvery)) {
    last_report_ = now;
    const absl::Duration passed = absl::Trunc(now - begin_, absl::Seconds(1));
    env_.on_waiting(
        absl::StrCat(status.message(),
                     passed == absl::ZeroDuration()
                         ? " (trying again)"
                         : absl::StrCat(" (retrying for ", absl::FormatDuration(passed), ")")));
  }
  env_.pacer.Wait(decision.wait, cancel_);
  return cancel_ == nullptr || !cancel_->cancelled();
}

absl::Duration RetryLoop::Total(SteadyTime now) const {
  if (limits_.total_if_slow <= limits_.total) return limits_.total;
  return std::min(limits_.total * env_.pace.Factor(now), limits_.total_if_slow);
}

absl::Duration RetryLoop::TryTimeout(absl::Duration at_most) const {
  const SteadyTime now = env_.pacer.Now();
  const absl::Duration left = Total(now) - (now - begin_);
  return std::min(at_most, std::max(left, kLastTry));
}

absl::Status RetryLoop::Explain(const absl::Status& last) const {
  if (tries_ <= 1 || last.ok()) {
    return last;
  }
  const absl::Duration elapsed = absl::Trunc(env_.pacer.Now() - begin_, absl::Milliseconds(100));
  return Annotate(
      last, absl::StrCat("after ", tries_, " tries in ", absl::FormatDuration(elapsed), ": "));
}

absl::Status Annotate(const absl::Status& status, absl::string_view prefix) {
  if (status.ok()) {
    return status;
  }
  absl::Status annotated(status.code(), absl::StrCat(prefix, status.message()));
  status.ForEachPayload([&](absl::string_view type, const absl::Cord& payload) {
    annotated.SetPayload(type, payload);
  });
  return annotated;
}

TryOutcome OutcomeOf(const absl::Status& status) {
  if (status.ok()) {
    return TryOutcome::kSuccess;
  }
  switch (ReasonOf(status)) {
    case v1::REASON_UNSPECIFIED:
      break;
    case v1::REASON_NOT_LEADER:
    case v1::REASON_WRONG_GROUP:
    case v1::REASON_NOT_READY:
    case v1::REASON_OVERLOADED:
    case v1::REASON_CHUNK_UNAVAILABLE:
    case v1::REASON_PEER_UNREACHABLE:
    case v1::REASON_SHARDS_MOVING:
    case v1::REASON_CHAIN_FAILED:
      return TryOutcome::kNotExecuted;
    case v1::REASON_OUTCOME_UNKNOWN:
      return TryOutcome::kUnknown;
    default:
      return TryOutcome::kFinal;
  }
  switch (status.code()) {
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kDeadlineExceeded:
    case absl::StatusCode::kCancelled:
    case absl::StatusCode::kUnknown:
    case absl::StatusCode::kInternal:
    case absl::StatusCode::kResourceExhausted:
      return TryOutcome::kUnknown;
    default:
      return TryOutcome::kFinal;
  }
}

bool IsRoutingHint(const absl::Status& status) {
  const v1::ErrorDetail detail = DetailOf(status).value_or(v1::ErrorDetail());
  return detail.reason() == v1::REASON_WRONG_GROUP ||
         (detail.reason() == v1::REASON_NOT_LEADER && !detail.leader_address().empty());
}

RetryDecision DecideRetry(const RetryLimits& limits, int tries, absl::Duration elapsed,
                          const absl::Status& status, Rng& rng, int hints) {
  CHECK_GE(tries, 1);
  CHECK(!status.ok());
  const TryOutcome outcome = OutcomeOf(status);
  if (outcome == TryOutcome::kFinal || (limits.tries_max > 0 && tries >= limits.tries_max)) {
    return {};
  }
  absl::Duration wait = absl::ZeroDuration();
  if (hints >= kHintsWithoutWait || !IsRoutingHint(status)) {
    const int doublings = std::min(tries - 1 - std::min(hints, kHintsWithoutWait), kDoublingsMax);
    const absl::Duration soon = IsRoutingHint(status) ? kHandOverWait : kShortWait;
    const absl::Duration full = std::min({limits.first_wait * (int64_t{1} << doublings),
                                          limits.wait_max, std::max(soon, elapsed / 4)});
    wait = full * (0.5 + 0.5 * rng.Fraction());
  }
  const absl::Duration left = limits.total - elapsed - kLastTry;
  if (left <= absl::ZeroDuration()) {
    return {};
  }
  const uint32_t hinted_ms = DetailOf(status).value_or(v1::ErrorDetail()).retry_after_ms();
  return {true, std::min(std::max(wait, absl::Milliseconds(hinted_ms)), left)};
}

}  // namespace ballast::client
