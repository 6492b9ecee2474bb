// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "gateway/s3/http/request.h"
#include "gateway/s3/model/target.h"

// AWS Signature Version 2, which old clients know alone. Pure.

namespace ballast::s3 {

struct SignatureV2 {
  std::string access_key_id;
  std::string signature;  // in base64
  std::string date_line;  // as signed: a date, or the seconds at which a presigned URL expires
  absl::Time time;        // of the signature, or of the expiry
  bool presigned = false;
};
absl::StatusOr<SignatureV2> ParseHeaderV2(const Request& request);
absl::StatusOr<SignatureV2> ParseQueryV2(const Query& query);

// kSignatureDoesNotMatch if `claimed` was not made over `request` with `secret`.
absl::Status VerifyV2(const Request& request, const Query& query,
                      absl::Span<const std::string> domains, const SignatureV2& claimed,
                      absl::string_view secret);

}  // namespace ballast::s3
