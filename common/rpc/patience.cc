// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/patience.h"

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "common/base/delay_estimator.h"
#include "common/rpc/peer_silence.h"

namespace ballast {
namespace {

// An S3 request has 10 s, also for the next server.
constexpr double kPatienceFactorMax = 5;

std::atomic<double> patience_factor = 1;
std::atomic<int64_t> process_delay_ms = 0;
std::atomic<int64_t> peer_delay_ms = 0;

double FactorFor(absl::Duration quiet, absl::Duration delay) {
  return absl::FDivDuration(TimeoutFor(quiet, delay, quiet * kPatienceFactorMax), quiet);
}

}  // namespace

void AdaptPatience(absl::Duration election_timeout) {
  patience_factor = std::clamp(absl::FDivDuration(election_timeout, PeerSilence::kPatience), 1.0,
                               kPatienceFactorMax);
}

void SetObservedDelays(absl::Duration process, absl::Duration peers) {
  process_delay_ms = absl::ToInt64Milliseconds(process);
  peer_delay_ms = absl::ToInt64Milliseconds(peers);
}

absl::Duration ProcessDelay() { return absl::Milliseconds(process_delay_ms.load()); }

double PatienceFactor() {
  return std::max(patience_factor.load(), FactorFor(PeerSilence::kPatience, ProcessDelay()));
}

absl::Duration AdaptedTimeout(absl::Duration quiet) {
  const absl::Duration delay = std::max(ProcessDelay(), absl::Milliseconds(peer_delay_ms.load()));
  return quiet * FactorFor(absl::Seconds(1), delay);
}

// A ping gets a third of it.
absl::Duration ControlSilenceMax() {
  return std::max(3 * PeerSilence::kPatienceMax,
                  PeerSilence::kPatienceMax * patience_factor.load());
}

}  // namespace ballast
