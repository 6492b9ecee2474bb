// SPDX-License-Identifier: Apache-2.0
#include "s3/admission/rate_limiter.h"

#include "absl/strings/str_cat.h"
#include "catalog/protocol/errors.h"
#include "common/base/status_macros.h"
#include "common/metrics/samples.h"

namespace ballast::s3 {
namespace {

constexpr uint64_t kPacedPieceBytesMin = 16;
constexpr uint64_t kPacedPieceBytesMax = MiB(1);
constexpr uint64_t kPacedPiecesPerSecond = 4;
// A shorter pause is not worth giving up a slot; it is added to the next one.
constexpr absl::Duration kPacingPauseMin = absl::Milliseconds(10);
constexpr absl::Duration kLimitsAgeMax = absl::Seconds(1);

const char* LimitScopeName(LimitScope scope) {
  return scope == LimitScope::kUser ? "user" : "bucket";
}

}  // namespace

void RateLimiter::Account::Advance(SteadyTime now) {
  requests.Advance(now, limits.requests_per_second);
  bytes.Advance(now, limits.bytes_per_second);
  copied_bytes.Advance(now, limits.bytes_per_second);
}

absl::Status RateLimiter::CheckMayWait(const Account& account, absl::Duration delay) {
  const size_t waiting = totals_[0].waiting + totals_[1].waiting;
  if (delay == absl::ZeroDuration() ||
      (delay <= options_.delay_max && account.in_flight < options_.waiters_max / 2 &&
       waiting < options_.waiters_max)) {
    return absl::OkStatus();
  }
  ++TotalsOf(account).refused;
  return MakeError(kSlowDown, absl::StrCat("the rate limit of ", LimitScopeName(account.scope),
                                           " '", account.name, "' is exceeded; retry later"));
}

void RateLimiter::EndWait(const Account& account, absl::Duration delay) {
  const absl::MutexLock lock(&mu_);
  --TotalsOf(account).waiting;
  TotalsOf(account).delay += delay;
}

void RateLimiter::RefreshLimits(Account& account) {
  {
    const absl::MutexLock lock(&mu_);
    const SteadyTime now = clock_.SteadyNow();
    if (options_.look_up == nullptr || now - account.limits_read < kLimitsAgeMax) return;
    account.limits_read = now;
  }
  const std::optional<RateLimits> limits = options_.look_up(account.scope, account.name);
  const absl::MutexLock lock(&mu_);
  account.limits = limits.value_or(account.limits);
}

void RateLimiter::Collect(metrics::Samples& samples) const {
  const absl::MutexLock lock(&mu_);
  for (const LimitScope scope : {LimitScope::kUser, LimitScope::kBucket}) {
    const Totals& totals = totals_[static_cast<size_t>(scope)];
    const metrics::Labels labels = {{"scope", LimitScopeName(scope)}};
    samples.Gauge("ballast_s3_rate_limit_waiting_requests",
                  "Requests that are waiting because of a rate limit.", totals.waiting, labels);
    samples.Counter("ballast_s3_rate_limit_delay_seconds_total",
                    "Time that requests have waited because of a rate limit.",
                    absl::ToDoubleSeconds(totals.delay), labels);
    samples.Counter("ballast_s3_rate_limit_refusals_total",
                    "Requests that got SlowDown because of a rate limit.", totals.refused, labels);
  }
}

Throttle::~Throttle() {
  if (accounts_.empty()) return;
  const absl::MutexLock lock(&limiter_.mu_);
  for (Account* const account : accounts_) --account->in_flight;
}

absl::Status Throttle::Join(LimitScope scope, const std::string& name, const RateLimits& limits) {
  for (const Account* const joined : accounts_) {
    if (joined->scope == scope && joined->name == name) return absl::OkStatus();
  }
  absl::ReleasableMutexLock lock(&limiter_.mu_);
  const auto [entry, is_new] = limiter_.accounts_.try_emplace({scope, name});
  Account& account = entry->second;
  if (is_new) {
    account.scope = scope;
    account.name = name;
  }
  account.limits = limits;
  account.limits_read = limiter_.clock_.SteadyNow();
  account.Advance(account.limits_read);
  // A transfer is never refused once it has begun, so its waits are bounded here too.
  const absl::Duration delay = std::max(account.requests.Delay(1), account.bytes.Delay(0));
  RETURN_IF_ERROR(limiter_.CheckMayWait(account, delay));
  account.requests.Take(1);
  ++account.in_flight;
  accounts_.push_back(&account);
  paces_ |= limits.bytes_per_second != 0;
  if (delay == absl::ZeroDuration()) return absl::OkStatus();
  ++limiter_.TotalsOf(account).waiting;
  lock.Release();
  return Wait(account, delay);
}

absl::Status Throttle::AdmitCopy(uint64_t bytes) {
  if (!paces_ || copies_) return absl::OkStatus();
  absl::ReleasableMutexLock lock(&limiter_.mu_);
  const Account* slowest = accounts_.front();
  for (Account* const account : accounts_) {
    account->Advance(limiter_.clock_.SteadyNow());
    if (account->copied_bytes.Delay(0) > slowest->copied_bytes.Delay(0)) slowest = account;
  }
  const absl::Duration delay = slowest->copied_bytes.Delay(0);
  RETURN_IF_ERROR(limiter_.CheckMayWait(*slowest, delay));
  for (Account* const account : accounts_) account->copied_bytes.Take(bytes);
  copies_ = true;
  if (delay == absl::ZeroDuration()) return absl::OkStatus();
  ++limiter_.TotalsOf(*slowest).waiting;
  lock.Release();
  return Wait(*slowest, delay);
}

void Throttle::RefundBuckets() {
  if (accounts_.empty()) return;
  const absl::MutexLock lock(&limiter_.mu_);
  std::erase_if(accounts_, [](Account* account) {
    if (account->scope != LimitScope::kBucket) return false;
    account->requests.Refund(1);
    --account->in_flight;
    return true;
  });
  paces_ &= !accounts_.empty();
}

size_t Throttle::PieceBytes() const {
  if (!paces_) return SIZE_MAX;
  uint64_t bytes = kPacedPieceBytesMax;
  const absl::MutexLock lock(&limiter_.mu_);
  for (const Account* const account : accounts_) {
    const uint64_t rate = account->limits.bytes_per_second;
    if (rate != 0)
      bytes = std::min<uint64_t>(bytes, rate / kPacedPiecesPerSecond / account->in_flight);
  }
  return std::max(bytes, kPacedPieceBytesMin);
}

void Throttle::Pace(uint64_t bytes) {
  // One large reservation would stall the other transfers.
  while (paces_ && bytes > 0) {
    for (Account* const account : accounts_) limiter_.RefreshLimits(*account);
    const uint64_t piece = std::min<uint64_t>(bytes, PieceBytes());
    bytes -= piece;
    absl::ReleasableMutexLock lock(&limiter_.mu_);
    const Account* slowest = accounts_.front();
    for (Account* const account : accounts_) {
      account->Advance(limiter_.clock_.SteadyNow());
      account->bytes.Take(piece);
      if (account->bytes.Delay(0) > slowest->bytes.Delay(0)) slowest = account;
    }
    const absl::Duration delay = slowest->bytes.Delay(0);
    if (delay < kPacingPauseMin) continue;
    ++limiter_.TotalsOf(*slowest).waiting;
    lock.Release();
    limiter_.options_.sleep(delay);
    limiter_.EndWait(*slowest, delay);
  }
}

absl::Status Throttle::Wait(const Account& account, absl::Duration delay) {
  absl::Status status;
  absl::Duration waited;
  while (waited < delay) {
    const SteadyTime begun = limiter_.clock_.SteadyNow();
    const absl::Duration step = std::min(delay - waited, kLimitsAgeMax);
    status = pause_(step);
    std::optional<RateLimits> limits;
    if (status.ok() && waited + step < delay && limiter_.options_.look_up != nullptr)
      limits = limiter_.options_.look_up(account.scope, account.name);
    waited += std::max(step, limiter_.clock_.SteadyNow() - begun);
    if (!status.ok()) break;
    if (!limits.has_value()) continue;
    // A higher limit pays for all reservations sooner, including this one.
    const absl::MutexLock lock(&limiter_.mu_);
    Account& current = limiter_.accounts_.at({account.scope, account.name});
    current.limits = *limits;
    current.Advance(limiter_.clock_.SteadyNow());
    const absl::Duration debt = copies_
                                    ? current.copied_bytes.Delay(0)
                                    : std::max(current.requests.Delay(0), current.bytes.Delay(0));
    delay = std::min(delay, waited + debt);
  }
  limiter_.EndWait(account, std::min(delay, waited));
  return status;
}

}  // namespace ballast::s3
