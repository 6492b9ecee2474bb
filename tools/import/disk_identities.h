// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/statusor.h"
#include "client/public/cancellation.h"
#include "gateway/admin/minio/iam_archive.h"
#include "gateway/transfer/report.h"
#include "tools/import/disk_conversion.h"
#include "tools/import/minio/deployment.h"

namespace ballast::s3::importer {

// Reads .minio.sys/config/iam. A file that cannot be read is a failure in `report`. If it may have
// restricted somebody, the result is empty.
//   PERMISSION_DENIED   also if the root user and password of `disks` do not decrypt a file
//   UNAVAILABLE, CANCELLED
absl::StatusOr<api::Identities> ReadDiskIdentities(const minio::Deployment& deployment,
                                                   const MinioDisks& disks, Report& report,
                                                   const client::Cancellation& cancel);

}  // namespace ballast::s3::importer
