// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "gateway/s3/api/call.h"

// The operations that configure notifications, and what a request contributes to its event.

namespace ballast::s3 {

absl::Status GetBucketNotification(Call& call);
absl::Status PutBucketNotification(Call& call);

// Adds to a write or deletion what the masters cannot know. `type` is POST, COPY, or unspecified if it
// follows from the change.
void AddEventOrigin(const Call& call, std::optional<v1::NewVersion>& version,
                    v1::EventType type = v1::EVENT_TYPE_UNSPECIFIED);

}  // namespace ballast::s3
