// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "gateway/transfer/job.h"

namespace ballast::s3::importer {

struct PassOutcome {
  uint64_t present = 0;  // entries
  uint64_t extra = 0;    // entries
  uint64_t deferred_keys = 0;
  uint64_t failed_keys = 0;
};

// Walks both listings under each prefix and imports the keys in parallel, in the destination's
// present versioning state. In the last pass a deferred version is a failure. Fails if a listing
// fails, a store becomes unreachable, or the import is interrupted.
absl::StatusOr<PassOutcome> RunPass(const BucketJob& job, const std::vector<std::string>& prefixes,
                                    bool is_last);

}  // namespace ballast::s3::importer
