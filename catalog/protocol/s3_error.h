// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

// Refusals as S3 clients know them: an absl::Status that carries the name of an S3 error code and
// the HTTP status that goes with it. What answers requests turns it into the XML of an error.

namespace ballast::s3 {

struct S3Error {
  std::string name;  // "AccessDenied"
  int http_status = 0;
};

// The error codes of this folder; other rooms add theirs where they need them.
struct ErrorCode {
  const char* name;
  int http_status;
};
inline constexpr ErrorCode kAccessDenied{"AccessDenied", 403};
inline constexpr ErrorCode kAuthorizationMalformed{"AuthorizationHeaderMalformed", 400};
inline constexpr ErrorCode kAuthorizationQueryError{"AuthorizationQueryParametersError", 400};
inline constexpr ErrorCode kBadDigest{"BadDigest", 400};
inline constexpr ErrorCode kEntityTooLarge{"EntityTooLarge", 400};
inline constexpr ErrorCode kEntityTooSmall{"EntityTooSmall", 400};
inline constexpr ErrorCode kIncompleteBody{"IncompleteBody", 400};
inline constexpr ErrorCode kInvalidAccessKeyId{"InvalidAccessKeyId", 403};
inline constexpr ErrorCode kInvalidArgument{"InvalidArgument", 400};
inline constexpr ErrorCode kInvalidDigest{"InvalidDigest", 400};
inline constexpr ErrorCode kInvalidPolicy{"InvalidPolicyDocument", 400};
inline constexpr ErrorCode kInvalidRequest{"InvalidRequest", 400};
inline constexpr ErrorCode kInvalidUri{"InvalidURI", 400};
inline constexpr ErrorCode kMalformedForm{"MalformedPOSTRequest", 400};
inline constexpr ErrorCode kPayloadHashMismatch{"XAmzContentSHA256Mismatch", 400};
inline constexpr ErrorCode kRequestTimeTooSkewed{"RequestTimeTooSkewed", 403};
inline constexpr ErrorCode kSignatureDoesNotMatch{"SignatureDoesNotMatch", 403};

// A status (never OK) that carries `code`; `text` is for the client's eyes.
absl::Status MakeError(const ErrorCode& code, absl::string_view text);

// What MakeError put in; {"InternalError", 500} for any other status.
S3Error ErrorOf(const absl::Status& status);

// `error` with one more element for its XML document, such as the Condition that failed.
absl::Status WithElement(absl::Status error, absl::string_view name, absl::string_view text);
// `error` with a mark by which a dialect tells it from others with the same code. Clients do not see it.
absl::Status WithCause(absl::Status error, absl::string_view cause);

// That mark, or else the element ArgumentName; empty if it has neither.
std::string CauseOf(const absl::Status& error);

// The names and texts that WithElement added.
std::vector<std::pair<std::string, std::string>> ElementsOf(const absl::Status& error);

}  // namespace ballast::s3
