// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gateway/s3/model/origins.h"
#include "tools/import/store_import.h"

// What the destination has recorded of earlier imports from the job's source.

namespace ballast::s3::importer {

inline constexpr char kBucketOriginPrefix[] = "bucket ";

std::string OriginOfDeployment(const std::string& minio_id);
// That of the job's source if its disks were converted or imported, so that a later import follows on; else `url`.
std::string OriginOfUrl(StoreJob job, absl::string_view url);

// Empty if the job has no origin or no admin API, or if the destination keeps no such records for its key.
absl::StatusOr<Supplied> ReadImportOrigin(const StoreJob& job);
// As ChangeOrigin. It does nothing in those cases, and in a dry run.
absl::Status ChangeImportOrigin(const StoreJob& job, const Supplied& changes);

}  // namespace ballast::s3::importer
