// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/destination_load.h"

#include <algorithm>

#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/env/clock.h"

namespace ballast::replication {

void Availability::OnFailure(const absl::Status& error) {
  const SteadyTime now = RealClock().SteadyNow();
  absl::Duration pause;
  {
    const absl::MutexLock lock(&mu_);
    if (!backoff_.OnFailure(now)) return;
    pause = backoff_.Remaining(now);
  }
  // A connection that was closed while idle is no news.
  Log(pause < absl::Milliseconds(400) ? LogLevel::kDebug : LogLevel::kWarning,
      "replication.destination_failed",
      {{"destination", name_},
       {"error", error.message()},
       {"retry_in", absl::FormatDuration(pause)}});
}

void Availability::OnLoggedFailure() {
  const SteadyTime now = RealClock().SteadyNow();
  const absl::MutexLock lock(&mu_);
  backoff_.OnFailure(now);
}

void Availability::OnSuccess() {
  const absl::MutexLock lock(&mu_);
  backoff_.OnSuccess();
}

bool Availability::failing() const {
  const absl::MutexLock lock(&mu_);
  return backoff_.failing();
}

absl::Duration Availability::Pause() const {
  const SteadyTime now = RealClock().SteadyNow();
  const absl::MutexLock lock(&mu_);
  return backoff_.Remaining(now);
}

absl::Status DestinationLoad::AdmitBytes(uint64_t bytes, const client::Cancellation& cancel) {
  if (const uint64_t rate = bytes_per_second; rate != 0) {
    absl::Duration wait;
    {
      const absl::MutexLock lock(&mu_);
      wait = throttle_.Reserve(bytes, rate, RealClock().SteadyNow());
    }
    if (cancel.WaitFor(wait)) return absl::CancelledError("interrupted");
  }
  sent_bytes += bytes;
  return absl::OkStatus();
}

uint64_t DestinationLoad::PieceBytes() const {
  const uint64_t rate = bytes_per_second;
  return rate == 0 ? KiB(256) : std::clamp<uint64_t>(rate / 32, 1, KiB(256));
}

}  // namespace ballast::replication
