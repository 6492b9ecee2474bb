// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "catalog/buckets/buckets.h"
#include "client/public/client.h"

// Where a bucket was imported from (replication/FORMATS.md). Replication to that store may replace
// what the import has copied, although the imported objects have been overwritten since. Failure: as client::Records.

namespace ballast::replication {

// Records that `bucket` has received every object that its namesake at `url` lists with a time up to `unix_ms`.
absl::Status RecordImport(client::Client& client, const std::string& bucket, const std::string& url,
                          uint64_t unix_ms);
// That time, or 0 if the bucket's last import was not from `url`.
absl::StatusOr<uint64_t> ImportedUpTo(client::Client& client, const s3::Bucket& bucket,
                                      const std::string& url);

}  // namespace ballast::replication
