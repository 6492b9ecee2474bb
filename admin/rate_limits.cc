// SPDX-License-Identifier: Apache-2.0
#include "admin/rate_limits.h"

#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"
#include "common/cli/command_line.h"

namespace ballast::admin {

v1::admin::RateLimits LimitsMessage(const RateLimits& limits) {
  v1::admin::RateLimits message;
  message.set_requests_per_second(limits.requests_per_second);
  message.set_bytes_per_second(limits.bytes_per_second);
  return message;
}

RateLimits MergeLimits(const v1::admin::RateLimits& change, RateLimits stored) {
  if (change.has_requests_per_second()) stored.requests_per_second = change.requests_per_second();
  if (change.has_bytes_per_second()) stored.bytes_per_second = change.bytes_per_second();
  return stored;
}

absl::Status CheckLimitsChange(const v1::admin::RateLimits& change) {
  if (!change.has_requests_per_second() && !change.has_bytes_per_second()) {
    return absl::InvalidArgumentError("'limits' needs 'requests_per_second' or 'bytes_per_second'");
  }
  return ValidateRateLimits(MergeLimits(change));
}

absl::StatusOr<uint64_t> ParseRequestLimit(absl::string_view text) {
  uint64_t requests = 0;
  if (absl::EqualsIgnoreCase(text, "none")) return requests;
  if (!ParseNumber(absl::StripSuffix(text, "/s"), &requests) || requests == 0) {
    return absl::InvalidArgumentError(
        "a request limit must be a whole number above zero, or 'none'");
  }
  RETURN_IF_ERROR(ValidateRateLimits({.requests_per_second = requests}));
  return requests;
}

absl::StatusOr<uint64_t> ParseBandwidthLimit(absl::string_view text) {
  uint64_t bytes = 0;
  if (absl::EqualsIgnoreCase(text, "none")) return bytes;
  if (!ParseBytes(std::string(absl::StripSuffix(text, "/s")), &bytes) || bytes == 0) {
    return absl::InvalidArgumentError(
        "a bandwidth limit must be a whole number of bytes per second such as 50MiB, or 'none'");
  }
  RETURN_IF_ERROR(ValidateRateLimits({.bytes_per_second = bytes}));
  return bytes;
}

std::string LimitsText(const v1::admin::RateLimits& limits) {
  std::vector<std::string> parts;
  if (limits.requests_per_second() != 0) {
    parts.push_back(absl::StrCat(limits.requests_per_second(), " requests/s"));
  }
  if (limits.bytes_per_second() != 0)
    parts.push_back(FormatBytes(limits.bytes_per_second()) + "/s");
  return parts.empty() ? "none" : absl::StrJoin(parts, " and ") + " per endpoint";
}

}  // namespace ballast::admin
