// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/vault/gate.h"

#include <algorithm>

#include "common/base/status_macros.h"
#include "common/env/clock.h"

namespace ballast::s3::vault {

absl::Status Gate::Run(absl::FunctionRef<absl::Status()> call) {
  RETURN_IF_ERROR(Enter());
  absl::Status result = call();
  Report(result, absl::Seconds(1));
  const absl::MutexLock lock(&mu_);
  busy_since_.reset();
  left_.NotifyAll();
  return result;
}

void Gate::Report(const absl::Status& result, absl::Duration pause) {
  const absl::MutexLock lock(&mu_);
  outage_ = absl::IsUnavailable(result) ? result : absl::OkStatus();
  retry_at_ = RealClock().SteadyNow() + pause;
}

absl::Status Gate::Enter() {
  constexpr absl::Duration kSlowCall = absl::Seconds(2);
  const SteadyTime deadline = RealClock().SteadyNow() + absl::Seconds(10);
  const auto is_free = [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return !busy_since_.has_value(); };
  const absl::MutexLock lock(&mu_);
  while (true) {
    const SteadyTime now = RealClock().SteadyNow();
    if (!outage_.ok() && (now < retry_at_ || !is_free())) return outage_;
    if (is_free()) {
      busy_since_ = now;
      return absl::OkStatus();
    }
    const SteadyTime end = std::min(deadline, *busy_since_ + kSlowCall);
    if (now >= end) return absl::UnavailableError(entry_ + ": Vault did not respond in time");
    left_.WaitFor(mu_, end - now, is_free);
  }
}

}  // namespace ballast::s3::vault
