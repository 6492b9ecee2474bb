// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

#include "s3/api/call.h"

// What the operations on objects have in common where versions and locks are concerned.

namespace ballast::s3 {

// Whether the id stands for the object itself, so that its absence is NoSuchKey.
inline bool NamesObjectItself(const Call& call, const Bucket& bucket, uint64_t version_id) {
  return version_id == 0 && bucket.versioning.empty() && !call.dialect->null_is_a_version;
}
// Turns the failed lookup of the request's object into NoSuchVersion, or MethodNotAllowed for the id of a
// delete marker, and adds the marker's headers. Returns any other status unchanged.
absl::Status ExplainMissing(Call& call, const absl::Status& status);
// The object or version that the request names.
absl::StatusOr<v1::ObjectInfo> StatTarget(Call& call);

// Adds x-amz-version-id, except for the null version.
void AddVersionId(Call& call, uint64_t version_id);

// Whether a response about the version "null" gives that id.
bool NamesNullVersion(const Call& call);
// The version id and the lock, as headers of a read.
void DescribeVersion(Call& call, const v1::ObjectInfo& object);

// InvalidRequest unless the request's bucket has object lock.
absl::Status CheckLockEnabled(Call& call);
// Whether the request asks to bypass governance retention for this key, and the caller may.
absl::StatusOr<bool> BypassesGovernance(Call& call, absl::string_view key,
                                        std::optional<uint64_t> version_id);

// For the headers that only imports and replication send. The error names `what`.
absl::Status AuthorizeReplication(Call& call, absl::string_view key, absl::string_view what);

// The lock in the request's headers. InvalidArgument.
absl::StatusOr<v1::ObjectLock> RequestedLock(const Call& call);
// The lock and the modification time that the request's headers give to a new version of `key`.
absl::StatusOr<std::optional<v1::NewVersion>> NewVersionOf(Call& call, absl::string_view key);
// An upload keeps them in its metadata until it is completed.
void KeepNewVersion(const std::optional<v1::NewVersion>& version, client::MetadataPairs& metadata);
absl::StatusOr<std::optional<v1::NewVersion>> KeptNewVersion(const v1::UploadInfo& upload);

}  // namespace ballast::s3
