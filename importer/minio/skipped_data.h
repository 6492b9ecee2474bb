// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "importer/minio/disk_conversion.h"
#include "importer/minio/disks/deployment.h"
#include "replication/transfer/report.h"

namespace ballast::s3::importer {

struct IdentityFile {
  std::string kind;  // "user", "key", "group" or "policy"; empty: a directory that cannot be listed
  std::string name;
  std::string record;  // its key in the store
};

// By the names of the files, which need not be readable. PERMISSION_DENIED, UNAVAILABLE.
absl::StatusOr<std::vector<IdentityFile>> ListIdentityFiles(const minio::Deployment& deployment);

// The versions and identities that a conversion with this report leaves out. If any identity file is
// unreadable, it lists all identities. Errors: as SurveyDisks.
absl::StatusOr<SkippedData> ListSkippedData(const MinioDisks& disks, const Report& report);

// Its `skipped` is what version 1.0 left out, which could neither decrypt nor decompress. Errors: as
// SurveyDisks.
absl::StatusOr<DiskSurvey> SurveyAsVersion1(MinioDisks disks, const client::Cancellation& cancel);

}  // namespace ballast::s3::importer
