// SPDX-License-Identifier: Apache-2.0
#include "admin/request_checks.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/health/protection.h"
#include "common/base/status_macros.h"
#include "common/cli/command_line.h"
#include "common/types/limits.h"
#include "protos/protection.pb.h"

namespace ballast::admin {

absl::StatusOr<uint64_t> ParseKeyExpiry(absl::string_view text, absl::Time now) {
  absl::Time time;
  absl::Duration span;
  uint64_t days = 0;
  if (absl::string_view number = text;
      absl::ConsumeSuffix(&number, "d") && ParseNumber(number, &days)) {
    time = now + absl::Hours(24) * static_cast<double>(days);
  } else if (ParseTimeSpan(text, absl::Seconds(1), &span)) {
    time = now + span;
  } else if (!absl::ParseTime(absl::RFC3339_full, text, &time, nullptr) &&
             !absl::ParseTime("%Y-%m-%d", text, &time, nullptr)) {
    return absl::InvalidArgumentError(
        "--expires must be a duration such as 12h or 90d, a date, or an RFC 3339 time");
  }
  RETURN_IF_ERROR(CheckKeyExpiry(time, now));
  return static_cast<uint64_t>(absl::ToUnixMillis(time));
}

absl::Status CheckKeyExpiry(absl::Time expiry, absl::Time now) {
  constexpr absl::Duration kLifetimeMax = absl::Hours(24 * 366 * 100);
  return expiry > now && expiry <= now + kLifetimeMax
             ? absl::OkStatus()
             : absl::InvalidArgumentError("--expires must be in the future, within 100 years");
}

absl::StatusOr<uint64_t> ParseQuota(const std::string& text) {
  uint64_t bytes = 0;
  if (text == "none") return bytes;
  if (!ParseBytes(text, &bytes)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "SIZE: '", text,
        "' is not a valid size; use a whole number of bytes such as 64MiB, 10GB or 4096"));
  }
  if (bytes == 0) return absl::InvalidArgumentError("SIZE: use 'none' to remove the quota");
  return bytes;
}

absl::Status CheckAuthorities(absl::string_view pem) {
  return absl::StrContains(pem, "-----BEGIN CERTIFICATE-----") &&
                 !absl::StrContains(pem, "PRIVATE KEY-----")
             ? absl::OkStatus()
             : absl::InvalidArgumentError(
                   "--ca-file must hold PEM certificates and no private key");
}

absl::StatusOr<absl::Duration> InvitationLifetime(const api::InviteRequest& request) {
  absl::Duration valid = request.has_valid_ms()
                             ? absl::Milliseconds(1) * static_cast<double>(request.valid_ms())
                             : absl::Hours(1);
  if ((request.has_valid() && !ParseTimeSpan(request.valid(), absl::Milliseconds(1), &valid)) ||
      valid < absl::Seconds(1) || valid > absl::Hours(24 * 7)) {
    return absl::InvalidArgumentError("--valid must be between 1s and 168h");
  }
  return valid;
}

absl::Status CheckProtectionRequest(const api::SetProtectionRequest& request) {
  const bool sets = request.has_survive() || request.has_erasure();
  if (request.has_bucket() && request.bucket().empty())
    return absl::InvalidArgumentError("BUCKET is empty");
  if (request.inherit()) {
    return request.has_bucket() && !sets
               ? absl::OkStatus()
               : absl::InvalidArgumentError(
                     "--inherit needs a bucket, and excludes --survive and --erasure");
  }
  if (!sets)
    return absl::InvalidArgumentError("one of 'survive', 'erasure' and 'inherit' is required");
  v1::Settings any;
  any.set_default_replicas(1);
  return PlanProtectionRequest(request, any).status();
}

absl::StatusOr<v1::UpdateSettingsRequest> PlanProtectionRequest(
    const api::SetProtectionRequest& request, const v1::Settings& now) {
  const bool stays_compact = !request.has_bucket() && !now.protections().empty() &&
                             now.protections(0).mode() == v1::ERASURE_MODE_COMPACT;
  const char* const otherwise = stays_compact ? "compact" : "auto";
  ASSIGN_OR_RETURN(v1::Protection protection,
                   client::ParseErasure(request.has_erasure() ? request.erasure() : otherwise));
  protection.set_bucket(request.bucket());
  std::optional<uint32_t> failures;
  if (request.has_survive()) failures = std::min<uint32_t>(request.survive(), kReplicasMax);
  return client::PlanProtection(now, std::move(protection), failures);
}

}  // namespace ballast::admin
