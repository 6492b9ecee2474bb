// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "gateway/transfer/job.h"

// A bucket's setting that an import has set follows the source in later runs, until somebody changes it
// at the destination (docs/internals/formats/origin_records.md). Documents are translated ones.

namespace ballast::s3::importer {

// Whether an import has left the destination's setting as `document`, which is empty for none.
bool IsImportedSetting(const BucketJob& job, const char* subresource, const std::string& document);
// That is durable after the next SaveOrigins.
void NoteImportedSetting(const BucketJob& job, const char* subresource,
                         const std::string& document);
absl::Status SaveOrigins(const BucketJob& job);

// Before any object is copied, takes out of force what the source has revoked: the Allows of a policy, lifecycle
// rules, grants and the owner. The source's new settings follow the objects. Sets job.replaces_policy.
//   FAILED_PRECONDITION   a setting of the destination's own would open or delete the source's objects
absl::Status WithdrawRevokedSettings(BucketJob& job);

// For a bucket that the source no longer has. Its objects stay, but an imported policy loses its Allows.
absl::Status CloseRemovedBucket(BucketJob& job);

}  // namespace ballast::s3::importer
