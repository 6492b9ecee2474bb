// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "client/client_parts.h"
#include "protos/protection.pb.h"

// Setting how data is protected, and following the conversion to it (docs/operations/erasure.md).
namespace ballast::client {

// From "compact", "auto", "off" or "K+M". Only the mode and the profile are set. INVALID_ARGUMENT otherwise.
absl::StatusOr<v1::Protection> ParseErasure(const std::string& text);

// The update that gives `protection` to its bucket or to the store. Without `failures`, a fixed profile
// survives as many as it has parity, and any other mode as many as `now` says.
absl::StatusOr<v1::UpdateSettingsRequest> PlanProtection(const v1::Settings& now,
                                                         v1::Protection protection,
                                                         std::optional<uint32_t> failures);

// As UpdateSettings, but NOT_SUPPORTED_YET if the controller has ignored the protection.
absl::Status UpdateProtection(Client& client, const v1::UpdateSettingsRequest& request);

struct ProtectionStatus {
  v1::Settings settings;
  v1::ProtectionState state;  // of all groups together
};

// Waits a few seconds for the masters to learn of the current settings; until they have, `state` is
// converting.
absl::StatusOr<ProtectionStatus> GetProtection(Client& client, Cancellation* cancel);

}  // namespace ballast::client
