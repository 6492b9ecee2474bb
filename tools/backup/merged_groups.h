// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace ballast::backup {

// Rewrites the images of a backup so that group 1 owns every shard, since one ballastd runs one master.
// The supervisor forms further groups again when enough machines have joined. Pure.
//
// The methods are called in the order given here, which is that of the backup. DATA_LOSS: an image is
// unreadable.
class GroupMerger {
 public:
  // Adds the configuration with only group 1, and forgets the seats.
  absl::StatusOr<std::string> MergeController(absl::string_view image);
  // Of group 1.
  absl::StatusOr<std::string> MergeGroup(absl::string_view image);
  // Of any group that owns the shard. Its times keep their distance from its group's time.
  absl::StatusOr<std::string> MergeShard(absl::string_view image) const;

 private:
  uint64_t config_version_ = 0;
  uint64_t applied_index_ = 0;
  uint64_t group_time_ms_ = 0;
};

}  // namespace ballast::backup
