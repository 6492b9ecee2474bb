// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/client.h"
#include "protos/protection.pb.h"

namespace ballast::client {

// Setting how data is protected, and following the conversion to it (docs/operations/redundancy.md#erasure-coding).

// From "compact", "auto", "off" or "K+M". Only the mode and the profile are set. INVALID_ARGUMENT otherwise.
absl::StatusOr<v1::Protection> ParseErasure(const std::string& text);

// The update that gives `protection` to its bucket or to the store. Without `failures`, a fixed profile
// survives as many as it has parity, and any other mode as many as `now` says.
absl::StatusOr<v1::UpdateSettingsRequest> PlanProtection(const v1::Settings& now,
                                                         v1::Protection protection,
                                                         std::optional<uint32_t> failures);

// The failures that a bucket, or with an empty name the store, is set to survive.
uint32_t FailuresOf(const v1::Settings& settings, const std::string& bucket);

// Makes `protection`, for which the operator has named `failures`, survive that many lost disks, also
// when disks come and go. Where the mode compact would choose another number, it becomes auto, unless
// `mode_is_named`. FAILED_PRECONDITION if the disks or the named mode cannot survive that. Pure.
absl::Status HoldToFailures(const v1::Registry& registry, uint32_t failures, bool mode_is_named,
                            v1::Protection& protection);

// The settings for a store on one machine that had the disks of `before`, and now has the `working`
// servers of `now`. None unless its protection is the default, and these disks allow more. Pure.
std::optional<v1::UpdateSettingsRequest> PlanForNewDisks(const v1::Registry& before,
                                                         const v1::Registry& now,
                                                         const std::set<std::string>& working);

// Removes the rule of a deleted bucket, unless it protects more than the default does: the bucket's
// objects may still be restored.
absl::Status EndBucketProtection(Client& client, const std::string& bucket);

struct ProtectionStatus {
  v1::Settings settings;
  v1::ProtectionState state;  // of all groups together
};

// Waits a few seconds for the masters to learn of the current settings; until they have, `state` is
// converting.
absl::StatusOr<ProtectionStatus> GetProtection(Client& client, Cancellation* cancel);

// Changes the store's setting.
absl::Status SetCompression(Client& client, bool on);

// Turns compression on if no group of masters has ever joined and nobody has chosen a setting. The
// controller's default must stay "off", because an upgraded store replays its log from that default.
absl::Status CompressIfNew(Client& client);

}  // namespace ballast::client
