// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "gateway/transfer/job.h"
#include "google/protobuf/message.h"
#include "tools/import/bucket_import.h"
#include "tools/import/selection.h"

namespace ballast::s3::importer {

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

}  // namespace ballast::s3::importer
