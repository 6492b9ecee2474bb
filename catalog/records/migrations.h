// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <nlohmann/json.hpp>

#include "absl/status/statusor.h"
#include "client/public/client.h"

// The forms in which earlier releases have stored system records (common/types/migrations.h).

namespace ballast::client {

// Releases up to 1.1 put two fields of a bucket into arrays. Gives them their plain values. Pure.
void UnguardBucket(nlohmann::json& record);

// Moves records from chunks into the metadata, and returns how many have to wait for a disk.
// Thread-safe. Failure: Client's.
absl::StatusOr<size_t> MigrateRecords(Client& client, Cancellation* cancel);

}  // namespace ballast::client
