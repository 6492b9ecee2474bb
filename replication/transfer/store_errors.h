// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

// What the errors of stores say beyond their status code. Pure.

namespace ballast::s3::importer {

// "NoSuchKey" and so on; empty if the error had no such code.
std::string ErrorCodeOf(const absl::Status& status);
absl::Status WithErrorCode(absl::Status status, absl::string_view code);

// That of the response; 0 if the error is not a store's refusal.
int HttpStatusOf(const absl::Status& status);
absl::Status WithHttpStatus(absl::Status status, int http_status);

// The error for data that no import can copy from its source.
absl::Status Unconvertible(absl::string_view reason);
bool IsUnconvertible(const absl::Status& status);

// What S3 has no error code for, so that other stores say it only in their message.
enum class RefusalTopic {
  kCustomerKey,
  kKmsKey,
  kChecksumMode,
  kChecksums,
  kTags,
  kAcls,
  kRedirects,
  kLargeMetadata,
  kParts,
  kEqualParts,
  kUnsupportedHeader,
};
bool Mentions(const absl::Status& refusal, RefusalTopic topic);

// Whether a read was refused because the version is encrypted with SSE-C.
bool AsksForCustomerKey(const absl::Status& refusal);

}  // namespace ballast::s3::importer
