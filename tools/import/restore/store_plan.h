// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "tools/import/restore/job.h"

namespace ballast::recovery {

// What a description asks of the new store. It points into the description.
struct StorePlan {
  std::vector<BucketPlan> buckets;
  std::vector<const Description::Record*> records;  // that are stored as they are
  std::vector<std::string> kms_keys;
  uint64_t complete_unix_ms = 0;  // 0: the copy never was complete
  std::string resume_command;     // of replication
};

// Pure. What cannot come back is in the tally.
absl::StatusOr<StorePlan> PlanStore(const Description& description, bool with_deleted,
                                    Tally& tally);

}  // namespace ballast::recovery
