// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "programs/ballast/command.h"

// What the subcommands for objects know of S3's buckets.

namespace ballast::client {

inline constexpr absl::string_view kS3Scheme = "s3://";

bool IsObjectSubcommand(absl::string_view name);

// The arguments of the form s3://BUCKET/KEY.
std::vector<std::string*> S3UrlsIn(CliOptions& options);

// Rewrites them as BUCKET/KEY.
void RemoveS3Schemes(CliOptions& options);

// Where the cluster has what `key` names.
StoredKey StoredKeyOf(const Command& command, const std::string& key);
// With the size and the CRC32C of what a reader gets. The latter is 0 if it is not known.
v1::ObjectInfo AsPlaintext(v1::ObjectInfo stored);

// `target`, or if that names a bucket or ends with a slash, the key below it that ends like `source`.
std::string KeyInside(const std::string& target, absl::string_view source);

// In a store that is used through S3, refuses a new key that S3 clients would not see. Keys without a slash pass,
// unless they name a bucket, and so do those below a name that has objects already.
absl::Status CheckInsideBucket(Command& command, absl::string_view key);
// For a prefix without objects, so that a mistyped bucket does not look empty.
absl::Status CheckBucketExists(Command& command, absl::string_view prefix);

// Adds a hint to the error of a missing object, if `key` names a folder or a file.
absl::Status ExplainMissing(Command& command, const std::string& key, const absl::Status& status);

}  // namespace ballast::client
