// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "importer/restore/job.h"

namespace ballast::recovery {

enum class Walk {
  kSurvey,        // writes nothing, and completes the plan
  kNullVersions,  // they can be written only before versioning is enabled
  kEverything,
};

// Visits the keys of the inventory, the journal and the remote bucket, several at a time. Holds the
// journal in memory. Stops at the first key that keeps failing.
absl::Status WalkBucket(const RestoreJob& job, Walk walk, BucketPlan& bucket, Tally& tally);

}  // namespace ballast::recovery
