// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace ballast::master {

// Applies the shard's part of client::EndAllSessions to its image, so that no endpoint ever sees the
// restored or recovered state without it. Changes only images of shards that the group serves. Pure.
// Requires: such an image is a result of RebaseShard, which has dropped those of IsReplacedByRestore that have chunks.
absl::StatusOr<std::string> EndSessionsInImage(std::string image, uint32_t shard_count,
                                               absl::Time now);

bool IsReplacedByRestore(absl::string_view key);

}  // namespace ballast::master
