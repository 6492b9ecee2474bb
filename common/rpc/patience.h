// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/time/time.h"

// How soon this process leaves a silent server for another. Thread-safe.
//
// A long election timeout says that pauses of that length are usual. Leaving sooner would then open
// connections to all other members of a group just when the machines are busiest.

namespace ballast {

// From now on a server may be silent for this long, within 600 ms and 3 s.
void AdaptPatience(absl::Duration election_timeout);

// Publishes the recurring delays (common/base/delay_estimator.h) of this process's own scheduling,
// and of the responses of its slowest peer.
void SetObservedDelays(absl::Duration process, absl::Duration peers);
absl::Duration ProcessDelay();

// The factor, 1 to 5, by which the election timeout or the process's delay lengthens the waits for
// silent servers.
double PatienceFactor();

// The deadline for a call that gets `quiet` in a quiet cluster: up to 5 times as long while this
// process or its peers are slow.
absl::Duration AdaptedTimeout(absl::Duration quiet);

// The keepalive limit of connections for consensus and heartbeats. It is fixed when they are made,
// so it allows for the longest patience.
absl::Duration ControlSilenceMax();

}  // namespace ballast
