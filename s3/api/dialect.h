// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/s3_error.h"

namespace ballast::s3 {

// The error that one of Amazon's becomes.
struct ErrorReplacement {
  absl::string_view operation;  // empty: any
  absl::string_view code;
  absl::string_view cause;  // see WithCause, or else the error's ArgumentName; empty: any
  ErrorCode replacement;
};

// The one table of the cases in which Amazon S3 and MinIO conflict (docs/s3/minio_differences.md). The defaults are
// Amazon's. What is harmless to accept or to add is not here, because every bucket does it. Pure.
struct Dialect {
  // Keys and writes.
  bool strips_leading_slashes = false;
  bool refuses_existing_bucket = false;  // also for its owner
  bool marks_missing_keys = true;        // deleting a key that is not there adds a delete marker
  bool aborts_missing_uploads = false;
  bool ignores_invalid_acls = false;
  bool copies_storage_class = false;
  bool guesses_types = false;  // from the key, for a form without Content-Type or an empty header

  // What those without rights learn.
  bool readers_see_missing_keys = false;
  bool hides_missing_buckets = false;  // from anonymous callers
  bool denies_deletions_by_entry = false;

  // Reads.
  bool names_absent_versions =
      true;  // "null" as an id that was not asked for, and "x-amz-delete-marker: false"
  bool null_is_a_version = false;  // also in a bucket that never was versioned
  bool every_object_has_parts = false;
  bool refuses_reversed_ranges = false;
  bool has_suffix_of_empty_objects = false;

  // Listings.
  bool ignores_other_cursors = false;  // those of the other version of ListObjects
  bool repeats_page_size = false;      // as requested, although the page is shorter
  bool last_page_names_next_part = true;
  uint64_t parts_per_page = 1000;  // and uploads

  // The forms of responses.
  bool has_redundant_elements =
      false;  // a grantee's Type, and a delete marker's Size and StorageClass
  bool answers_plain_options = false;
  int website_deletion_status = 204;
  const char* attributes_root = "GetObjectAttributesResponse";
  absl::Span<const ErrorReplacement> errors = {};  // the first that matches applies

  static const Dialect& Amazon();
  static const Dialect& Minio();

  // Requires: `error` is S3's.
  absl::Status Translate(absl::string_view operation, const absl::Status& error) const;

  // The other key that `key` stands for, if any.
  std::optional<std::string> AliasOf(const std::string& key) const;
};

// Whether the request is that of an import, of replication or of the command `ballast`. Anybody can claim that.
bool IsSentByBallast(const Request& request);

}  // namespace ballast::s3
