// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/types/objects/rate_limits.h"
#include "protos/admin_identities.pb.h"

// Rate limits as messages and as text. Errors are INVALID_ARGUMENT. Pure.

namespace ballast::admin {

// Has both fields.
v1::admin::RateLimits LimitsMessage(const RateLimits& limits);
// `stored`, with the fields that `change` has.
RateLimits MergeLimits(const v1::admin::RateLimits& change, RateLimits stored = {});
// It must have a field, and each must be in range.
absl::Status CheckLimitsChange(const v1::admin::RateLimits& change);

// "100" and "50MiB", optionally followed by "/s", or "none", which is 0.
absl::StatusOr<uint64_t> ParseRequestLimit(absl::string_view text);
absl::StatusOr<uint64_t> ParseBandwidthLimit(absl::string_view text);

// "100 requests/s and 50 MiB/s per endpoint", or "none".
std::string LimitsText(const v1::admin::RateLimits& limits);

}  // namespace ballast::admin
