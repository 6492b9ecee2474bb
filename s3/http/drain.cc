// SPDX-License-Identifier: Apache-2.0
#include "s3/http/drain.h"

namespace ballast::s3 {

SteadyTime Drain::Begin(SteadyTime now) {
  const absl::MutexLock lock(&mu_);
  if (!began_.has_value()) began_ = now;
  return *began_;
}

Drain::Progress Drain::Advance(SteadyTime now) {
  const SteadyTime closing = Begin(now) + times_.delay;
  Progress progress{.deadline = closing + times_.timeout};
  bool accepts = false;
  for (Drainable* const port : ports_) {
    port->AnnounceStop();
    if (now < closing || !port->StopAccepting()) accepts = true;
    progress.in_flight += port->CountInFlight();
  }
  const bool timed_out = now >= progress.deadline;
  if (!timed_out && (accepts || progress.in_flight > 0)) return progress;
  // A removed node keeps running for a moment after its drain, and would fail further requests.
  for (Drainable* const port : ports_) {
    port->CloseIdle();
    if (!timed_out) progress.in_flight += port->CountInFlight();  // one may have just begun
  }
  progress.ended = timed_out || progress.in_flight == 0;
  return progress;
}

}  // namespace ballast::s3
