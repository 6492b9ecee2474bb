// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "admin/contract.h"

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "protos/admin_cluster.pb.h"
#include "protos/admin_machines.pb.h"
#include "protos/shardctl_service.pb.h"

// Checks of requests that need no cluster, so that `ballast` can make them before it connects. Errors are
// INVALID_ARGUMENT. Pure.

namespace ballast::admin {

// "90d", "12h", "2027-01-31" (midnight UTC) or RFC 3339, in milliseconds since 1970.
absl::StatusOr<uint64_t> ParseKeyExpiry(absl::string_view text, absl::Time now);
absl::Status CheckKeyExpiry(absl::Time expiry, absl::Time now);

// A size above zero, or "none", which is 0.
absl::StatusOr<uint64_t> ParseQuota(const std::string& text);

// The content of --ca-file.
absl::Status CheckAuthorities(absl::string_view pem);

// One hour if the request names none.
absl::StatusOr<absl::Duration> InvitationLifetime(const api::InviteRequest& request);

absl::Status CheckProtectionRequest(const api::SetProtectionRequest& request);
// For a request that does not inherit.
absl::StatusOr<v1::UpdateSettingsRequest> PlanProtectionRequest(
    const api::SetProtectionRequest& request, const v1::Settings& now);

}  // namespace ballast::admin
