// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "admin/minio/iam_archive.h"
#include "catalog/config/origins.h"
#include "importer/s3/store_import.h"
#include "replication/transfer/remote_store.h"

namespace ballast::s3::importer {

// Policies, groups, users and keys. Whatever is left out is a note in the report.

// The service accounts of `root_user`, if it is not empty, become keys of the store's own account.
absl::StatusOr<api::Identities> IdentitiesOfFiles(const admin::minio::ArchiveFiles& files,
                                                  absl::string_view root_user, Report& report);

// Creates those that the destination lacks, and follows the source for those of an earlier run
// (followed_identities.h). Any other that differs there is replaced only with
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
