// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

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

// Empty if the bucket or the store has no such setting.
absl::StatusOr<std::string> ReadSetting(const BucketJob& job, Store& store,
                                        const char* subresource);

absl::Status WriteSetting(const BucketJob& job, const char* subresource, std::string document,
                          Headers headers = {});

}  // namespace ballast::s3::importer
