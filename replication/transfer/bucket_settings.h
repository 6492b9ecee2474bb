// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "replication/transfer/report.h"

namespace ballast::s3::importer {

// The settings of a bucket. A dry run only counts the changes.

// Reads the state of both buckets into `job`, creates the destination's if it is missing, and
// copies the settings that must precede the objects: the ACL, the policy's Denies and default encryption. Where objects could be
// public before the source's policy applies, it closes the bucket until CopyRemainingSettings sets that policy.
absl::Status PrepareBucket(BucketJob& job);

// Whether the bucket of `request` has neither objects nor earlier versions.
absl::StatusOr<bool> IsBucketEmpty(Store& store, StoreRequest request);

absl::Status SetVersioning(BucketJob& job, Versioning state);

// Without a default retention, which would lock versions that have none.
absl::Status EnableObjectLock(BucketJob& job);

// Copies the other settings, and notes in the report those that it cannot copy. If `objection` is
// not empty, it is the reason to withhold settings that delete or publish objects, and their
// notes have kWithheldCode.
inline constexpr char kWithheldCode[] = "SettingWithheld";
void CopyRemainingSettings(const BucketJob& job, absl::string_view objection);

// For a bucket that the source no longer has. Its objects stay, but an imported policy loses its Allows.
absl::Status CloseRemovedBucket(BucketJob& job);

// The requests with which an import reads and writes a bucket's settings.

// The statements that close a bucket until it has the source's policy. Being part of the policy, they outlast an
// interruption, and disappear in the same write that sets it.
inline constexpr char kNewBucketBarrier[] = "BallastImportOfNewBucket";
inline constexpr char kImportBarrier[] = "BallastImport";
inline constexpr char kImportedDenies[] = "BallastImportedDeny";

std::string WithoutBarriers(const std::string& policy);

// For writing `policy`, which stems from the source.
absl::StatusOr<Headers> PolicyHeaders(const BucketJob& job, const std::string& policy);

// Empty if the bucket or the store has no such setting.
absl::StatusOr<std::string> ReadSetting(const BucketJob& job, Store& store,
                                        const char* subresource);

absl::Status WriteSetting(const BucketJob& job, const char* subresource, std::string document,
                          Headers headers = {});

// Reports a failure if the destination has no key for the source's default encryption, `wanted`. Clears
// `found`, the destination's, if it only stems from automatic encryption.
absl::Status FitEncryption(const BucketJob& job, std::string& wanted, std::string& found);

// MinIO applies a bucket's policy to anonymous requests only. Its Deny must not lock out applications here.
absl::StatusOr<bool> SourcePolicyBindsUsers(const BucketJob& job);

// Absent if the source refuses to tell.
absl::StatusOr<std::optional<std::string>> ReadSourcePolicy(const BucketJob& job);

// The store's account and that of the import's key, or the bucket's owner if the key may not list buckets.
absl::StatusOr<std::vector<std::string>> ImportersAccounts(const BucketJob& job);

// Whether the source's key may not read a policy that would apply to users.
absl::StatusOr<bool> SourceHidesPolicy(const BucketJob& job);

}  // namespace ballast::s3::importer
