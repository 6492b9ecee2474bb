// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "programs/ballast/command.h"

// What the subcommands for objects know of S3's buckets.

namespace ballast::client {

bool IsObjectSubcommand(absl::string_view name);

// The arguments of the form s3://BUCKET/KEY.
std::vector<std::string*> S3UrlsIn(CliOptions& options);

// Rewrites arguments of the form s3://BUCKET/KEY as BUCKET/KEY, unless the store has keys that start with "s3://".
absl::Status ResolveS3Urls(Command& command, CliOptions& options);
// The same, whatever keys the store has.
void RemoveS3Schemes(CliOptions& options);

// `target`, or if that names a bucket or ends with a slash, the key below it that ends like `source`.
std::string KeyInside(const std::string& target, absl::string_view source);

// In a store that is used through S3, refuses a new key that S3 clients would not see. Keys without a slash pass,
// unless they name a bucket, and so do those below a name that has objects already.
absl::Status CheckInsideBucket(Command& command, absl::string_view key);

}  // namespace ballast::client
