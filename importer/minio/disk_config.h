// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "catalog/config/minio_config.h"
#include "client/public/cancellation.h"
#include "importer/minio/disk_conversion.h"
#include "importer/minio/disks/data_keys.h"
#include "importer/minio/disks/deployment.h"
#include "importer/s3/store_import.h"
#include "replication/transfer/report.h"

namespace ballast::s3::importer {

// The stored configuration and the buckets' event rules on MinIO's disks. What is unreadable or
// invalid is named as not carried over, and is no error.

// FAILED_PRECONDITION, unless `disks.skips_locked`, if MinIO's configuration or its `variables` have
//   * a plugin that decided access: the stored policies, which MinIO did not use, may allow more;
//   * a kind of event or audit target that Ballast lacks;
//   * a queue with undelivered events.
absl::Status CheckNothingEnds(const MinioDisks& disks, const config::Values& variables);

// What AdoptConfiguration would do. It only reads.
absl::StatusOr<config::CarryOver> SurveyConfiguration(const MinioDisks& disks);
// The same for these settings and variables, and the notification documents of buckets.
config::CarryOver SurveyConfiguration(const config::Settings& settings,
                                      const config::Values& variables,
                                      const std::map<std::string, std::string>& notifications);

// Replaces the store's settings and the rules of the buckets that it has. Call it after the last
// object was copied, so that no copy causes an event. Idempotent. Adds notes about what the store
// does not keep. If the conversion `gives_up`, the disks need not be readable.
absl::Status AdoptConfiguration(client::Client& client, const MinioDisks& disks, bool gives_up,
                                std::vector<std::string>& notes);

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

// What an import does with MINIO_KMS_SECRET_KEY besides opening objects.

// PERMISSION_DENIED if MinIO's configuration shows that the key of `disks` is wrong, or that it is
// missing and that is not accepted.
absl::Status CheckMasterKey(const minio::Deployment& deployment, const MinioDisks& disks);
// The same for the failures of a survey, since a MinIO that got its key later has a plain configuration.
absl::Status CheckNothingLocked(const Report& survey, const MinioDisks& disks);

// FAILED_PRECONDITION unless the destination is known to protect objects, and with `with_secrets` also
// secret keys, by a key that is not on its disks. `admin` may be null.
absl::Status CheckDestinationKey(const AdminCall& admin, bool with_secrets);

}  // namespace ballast::s3::importer
