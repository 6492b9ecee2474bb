// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "replication/transfer/report.h"
#include "replication/transfer/store.h"

namespace ballast::s3::importer {

// The request that gives an earlier copy the tags of its original. Absent if it has them.
absl::StatusOr<std::optional<StoreRequest>> PlanTags(const BucketJob& job, const std::string& key,
                                                     const Entry& entry, const Entry& copy);

inline constexpr char kStorageFullCode[] = "InsufficientStorage";
inline bool IsStorageFull(const absl::Status& status) {
  return ErrorCodeOf(status) == kStorageFullCode;
}

// A key as the two listings showed it.
struct KeyWork {
  std::string key;
  History source;
  History destination;
  bool must_list_again = false;
};

struct KeyOutcome {
  uint64_t present = 0;  // before anything was copied
  uint64_t extra = 0;
  std::string deferred_version;  // the first that waits for another versioning state, if any
  bool is_held_back = false;     // by a damaged version, which is in the report
  absl::Status status;           // why the history is unfinished; it is in the report already
};

// Copies what the destination lacks, oldest first, and stops at a version that fails, so that the
// next run can continue in order. A retry starts from new listings of the key, because the failed
// write may have taken effect. With BucketJob::consume, deletes the source's key once all its versions
// are verified copies.
KeyOutcome ImportKey(const BucketJob& job, KeyWork work);

}  // namespace ballast::s3::importer
