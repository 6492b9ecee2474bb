// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "gateway/s3/api/call.h"
#include "gateway/s3/api/parameters.h"

// The operations by which a source deletes replicas and reports its progress (docs/internals/protocols/delivery.md).

namespace ballast::s3 {

namespace param {

inline constexpr Parameter kSourceReport{"report", kQuery};

}  // namespace param

// Deletes a replica, a version that was sent to the peer, or a delete marker, and retains it.
absl::Status RetainReplica(Call& call);
absl::Status ReportSource(Call& call);

// InvalidBucketState if the request's bucket has taken over from its source.
absl::Status CheckNotPromoted(Call& call);

}  // namespace ballast::s3
