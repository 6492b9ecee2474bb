// SPDX-License-Identifier: Apache-2.0
#include "gateway/rpc/graceful_stop.h"

#include <utility>
#include <vector>

#include "common/base/log.h"
#include "common/cli/stop_signal.h"
#include "common/env/clock.h"
#include "common/env/semaphore.h"

namespace ballast::gateway_rpc {
namespace {

constexpr absl::Duration kDrainPoll = absl::Milliseconds(20);
constexpr absl::Duration kDrainLoggedAfter = absl::Seconds(2);
constexpr absl::Duration kLastResponsesGrace = absl::Seconds(2);
constexpr absl::Duration kGraceAfterTimeout = absl::Milliseconds(200);

std::vector<s3::Drainable*> ListPorts(s3::Endpoint& endpoint, Services& services,
                                      s3::Drainable* console) {
  std::vector<s3::Drainable*> ports = endpoint.drainables();
  ports.push_back(&services.drainable());
  if (console != nullptr) ports.push_back(console);
  return ports;
}

}  // namespace

GracefulStop::GracefulStop(const s3::EndpointFlags& flags, s3::Endpoint& endpoint,
                           Services& services, s3::Drainable* console)
    : drain_({.delay = flags.shutdown_delay, .timeout = flags.shutdown_timeout},
             ListPorts(endpoint, services, console)) {}

bool GracefulStop::Poll() { return drain_.Advance(RealClock().SteadyNow()).ended; }

GracefulStop::Outcome GracefulStop::Await(const std::function<void()>& before_waiting) {
  const SteadyTime began = RealClock().SteadyNow();
  bool waited = false;
  bool logged = false;
  while (!IsStopRequested()) {
    const SteadyTime now = RealClock().SteadyNow();
    const s3::Drain::Progress progress = drain_.Advance(now);
    if (progress.ended) {
      if (progress.in_flight == 0) return {progress.deadline, kLastResponsesGrace};
      LogWarning("shutdown.requests_interrupted",
                 {{"requests", progress.in_flight}, {"fix", "raise --shutdown-timeout"}});
      return {progress.deadline, kGraceAfterTimeout};
    }
    if (!std::exchange(waited, true)) before_waiting();
    if (progress.in_flight > 0 && now - began >= kDrainLoggedAfter &&
        !std::exchange(logged, true)) {
      LogWarning("shutdown.waiting",
                 {{"requests", progress.in_flight},
                  {"seconds_max", absl::ToInt64Seconds(progress.deadline - now)},
                  {"hint", "a second signal stops at once"}});
    }
    Semaphore().WaitFor(kDrainPoll);
  }
  return {began, kLastResponsesGrace};
}

}  // namespace ballast::gateway_rpc
