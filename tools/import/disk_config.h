// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "gateway/s3/model/minio_config.h"
#include "tools/import/disk_conversion.h"

// The stored configuration and the buckets' event rules on MinIO's disks. What is unreadable or
// invalid is named as not carried over, and is no error.

namespace ballast::s3::importer {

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

}  // namespace ballast::s3::importer
