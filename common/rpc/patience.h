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

// The factor, 1 to 5, by which that lengthens the waits for silent servers.
double PatienceFactor();

}  // namespace ballast
