// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "replication/transfer/report.h"

// The metadata, tags, ACL and lock of a version.

namespace ballast::s3::importer {

struct NewAttributes {
  Headers headers;  // for PutObject or CreateMultipartUpload
  // The version has no retention, but the destination's default would give it one. The headers then
  // ask for a short one instead, which RemovePlaceholder ends.
  bool has_placeholder = false;
};

// Whether a copy keeps the header with this name in lower case as it is.
bool IsCopiedHeader(absl::string_view name);

// `described` are the headers of the source's response to GET or, with `from_head`, to HEAD.
absl::StatusOr<NewAttributes> ReadAttributes(const BucketJob& job, const std::string& key,
                                             const Entry& entry, const Headers& described,
                                             bool from_head);

absl::Status RemovePlaceholder(const BucketJob& job, const std::string& key, const Entry& copy);

absl::StatusOr<bool> HasSameTags(const BucketJob& job, const std::string& key, const Entry& entry,
                                 const Entry& copy);

// Brings the lock of an earlier copy up to the source's, but never weakens it. Replaces its tags if
// the options ask for that. Returns whether anything differed.
absl::StatusOr<bool> RefreshAttributes(const BucketJob& job, const std::string& key,
                                       const Entry& entry, const Entry& copy);

}  // namespace ballast::s3::importer
