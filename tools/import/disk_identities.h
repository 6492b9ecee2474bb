// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/statusor.h"
#include "client/public/cancellation.h"
#include "gateway/admin/minio/iam_archive.h"
#include "gateway/transfer/report.h"
#include "tools/import/disk_conversion.h"
#include "tools/import/minio/deployment.h"
#include "tools/import/minio/server_config.h"

namespace ballast::s3::importer {

// Reads .minio.sys/config/iam. A file that cannot be read is a failure in `report`. If it may have
// restricted somebody, the result is empty.
//   PERMISSION_DENIED   also if the root user and password of `disks` do not decrypt a file
//   UNAVAILABLE, CANCELLED
absl::StatusOr<api::Identities> ReadDiskIdentities(const minio::Deployment& deployment,
                                                   const MinioDisks& disks, Report& report,
                                                   const client::Cancellation& cancel);

// The defaults if MinIO has stored none. Any error means that it is unreadable.
absl::StatusOr<minio::ServerConfig> ReadServerConfig(const minio::Deployment& deployment,
                                                     const MinioDisks& disks);

// Notes the stored settings unless `is_adopted`, and disables the root user's service accounts
// unless MinIO is known to have accepted them.
void ApplyServerConfig(const minio::Deployment& deployment, const MinioDisks& disks,
                       bool is_adopted, api::Identities& identities, Report& report);

}  // namespace ballast::s3::importer
