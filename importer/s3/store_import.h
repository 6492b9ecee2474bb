// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "admin/minio/iam_archive.h"
#include "catalog/config/origins.h"
#include "google/protobuf/message.h"
#include "importer/s3/selection.h"
#include "replication/transfer/remote_store.h"
#include "replication/transfer/report.h"
#include "replication/transfer/store.h"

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
  // Names the source, so that later runs follow its changes. Empty: they cannot.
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

// Policies, groups, users and keys. Whatever is left out is a note in the report.

// The service accounts of `root_user`, if it is not empty, become keys of the store's own account.
absl::StatusOr<api::Identities> IdentitiesOfFiles(const admin::minio::ArchiveFiles& files,
                                                  absl::string_view root_user, Report& report);

// Creates those that the destination lacks, and follows the source for those of an earlier run
// (identity_import.cc). Any other that differs there is replaced only with
// ImportOptions::force_settings. Whoever depends on an entry that is left out is left out too, so no
// right is widened. Can stop at any step and be repeated; an outage is a failure in the report.
void ImportIdentities(const StoreJob& job, api::Identities identities);

// The same for those that the source exports through MinIO's admin API. `source` are its options.
void ImportSourceIdentities(const StoreJob& job, const StoreOptions& source);

// Through the admin API of `job.source`. What is left out goes to the report.
absl::StatusOr<api::Identities> FetchIdentities(const StoreJob& job, const StoreOptions& source);

// What the destination has recorded of earlier imports from the job's source.

inline constexpr char kBucketOriginPrefix[] = "bucket ";

std::string OriginOfDeployment(const std::string& minio_id);
// That of the job's source if its disks were converted or imported, so that a later import follows on; else `url`.
std::string OriginOfUrl(StoreJob job, absl::string_view url);

// Empty if the job has no origin or no admin API, or if the destination keeps no such records for its key.
absl::StatusOr<Supplied> ReadImportOrigin(const StoreJob& job);
// As ChangeOrigin. It does nothing in those cases, and in a dry run.
absl::Status ChangeImportOrigin(const StoreJob& job, const Supplied& changes);

}  // namespace ballast::s3::importer
