// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/strings/str_format.h"
#include "common/types/ids.h"

namespace ballast {

// The name of a shard's image in snapshots and backups.
inline std::string ImageNameOfShard(ShardId id) {
  return absl::StrFormat("shard-%05u", id.value());
}

}  // namespace ballast
