// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "gateway/transfer/job.h"

namespace ballast::s3::importer {

// Imports the keys under `prefixes`, none of which starts with another, and the bucket's settings.
// Keeps no state outside the two stores, so it can stop anywhere and be run again. Failures of
// single keys and settings go to the report; an error means that the bucket was not finished.
absl::Status ImportBucket(BucketJob job, const std::vector<std::string>& prefixes);

// The same for a bucket that has exactly the source's versions, but not their locks.
absl::Status FinishCopiedBucket(BucketJob job, const std::vector<std::string>& prefixes);

}  // namespace ballast::s3::importer
