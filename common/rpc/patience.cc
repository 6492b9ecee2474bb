// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/patience.h"

#include <algorithm>
#include <atomic>

#include "common/rpc/peer_silence.h"

namespace ballast {
namespace {

// An S3 request has 10 s, also for the next server.
constexpr double kPatienceFactorMax = 5;

std::atomic<double> patience_factor = 1;

}  // namespace

void AdaptPatience(absl::Duration election_timeout) {
  patience_factor = std::clamp(absl::FDivDuration(election_timeout, PeerSilence::kPatience), 1.0,
                               kPatienceFactorMax);
}

double PatienceFactor() { return patience_factor; }

}  // namespace ballast
