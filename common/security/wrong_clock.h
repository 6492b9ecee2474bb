// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <set>
#include <string>

#include "absl/time/time.h"

// Keeps certificates usable that were issued while the clock was wrong.

namespace ballast::security {

// No correct clock shows less: 2026-12-01, before this release. Raise it with each release.
inline constexpr absl::Time kEarliestTime = absl::FromUnixSeconds(1'796'083'200);

// When a lifetime that begins at `now` is counted from.
inline absl::Time LifetimeStart(absl::Time now) { return std::max(now, kEarliestTime); }

// From now on, TLS in this process checks only one date of a chain from a cluster's authority: the
// expiry of the peer's certificate. Other authorities are not affected. gRPC has no option for this.
// Idempotent, thread-safe.
void AcceptCertificatesFromWrongClocks();

// For servers: from now on, that date is not checked either for a node whose principal is not in
// `revoked`. Nodes whose certificates have all expired can then elect a leader, which renews them.
// Thread-safe; replaces the previous set.
void AcceptExpiredNodesExcept(std::set<std::string> revoked);

}  // namespace ballast::security
