// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "google/protobuf/message.h"
#include "importer/s3/selection.h"
#include "replication/transfer/report.h"

namespace ballast::s3::importer {

// Imports the keys under `prefixes`, none of which starts with another, and the bucket's settings.
// Keeps no state outside the two stores, so it can stop anywhere and be run again. Failures of
// single keys and settings go to the report; an error means that the bucket was not finished.
absl::Status ImportBucket(BucketJob job, const std::vector<std::string>& prefixes);

// The same for a bucket that has exactly the source's versions, but not their locks.
absl::Status FinishCopiedBucket(BucketJob job, const std::vector<std::string>& prefixes);

// Calls the destination's admin method that takes `request`.
using AdminCall = std::function<absl::Status(const google::protobuf::Message& request,
                                             google::protobuf::Message& response)>;

// ImportBucket, or a function that calls it.
using BucketImporter =
    std::function<absl::Status(const BucketJob& job, const std::vector<std::string>& prefixes)>;

struct StoreJob {
  const ImportOptions& options;
  Store& source;
  Store& destination;
  Report& report;
  const client::Cancellation& cancel;
  AdminCall admin = nullptr;  // null: the destination is reached only through S3
  BucketImporter import_bucket = ImportBucket;
  decltype(BucketJob::consume) consume = nullptr;
  decltype(BucketJob::admit) admit = nullptr;
  // Names the source, so that later runs follow its changes (import_origin.h). Empty: they cannot.
  std::string origin = "";
};

// Imports the buckets and their quotas. Every failure goes to the report. Returns the first that left a
// bucket unfinished although it could be converted.
absl::Status ImportBuckets(const StoreJob& job, const Selection& selection);

// Closes the buckets of earlier runs that are not among `all` that the source has now.
void CloseRemovedBuckets(const StoreJob& job, const Selection& all);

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
