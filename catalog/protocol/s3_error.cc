// SPDX-License-Identifier: Apache-2.0
#include "catalog/protocol/s3_error.h"

#include "absl/strings/cord.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace ballast::s3 {
namespace {

constexpr absl::string_view kPayloadUrl = "ballast/s3_error";  // "403 AccessDenied"
constexpr absl::string_view kCauseUrl = "ballast/s3_cause";
constexpr absl::string_view kElementUrl = "ballast/s3_element/";

absl::StatusCode CodeOf(int http_status) {
  switch (http_status) {
    case 403:
      return absl::StatusCode::kPermissionDenied;
    case 404:
      return absl::StatusCode::kNotFound;
    case 503:
      return absl::StatusCode::kUnavailable;
    default:
      return http_status < 500 ? absl::StatusCode::kInvalidArgument : absl::StatusCode::kInternal;
  }
}

}  // namespace

absl::Status MakeError(const ErrorCode& code, absl::string_view text) {
  absl::Status status(CodeOf(code.http_status), text);
  const std::string payload = absl::StrCat(code.http_status, " ", code.name);
  status.SetPayload(kPayloadUrl, absl::Cord(payload));
  return status;
}

S3Error ErrorOf(const absl::Status& status) {
  const auto payload = status.GetPayload(kPayloadUrl);
  S3Error error{"InternalError", 500};
  if (payload.has_value()) {
    const std::string text(*payload);
    const std::pair<absl::string_view, absl::string_view> parts = absl::StrSplit(text, ' ');
    if (absl::SimpleAtoi(parts.first, &error.http_status)) {
      error.name = std::string(parts.second);
    }
  }
  return error;
}

absl::Status WithElement(absl::Status error, absl::string_view name, absl::string_view text) {
  error.SetPayload(absl::StrCat(kElementUrl, name), absl::Cord(text));
  return error;
}

absl::Status WithCause(absl::Status error, absl::string_view cause) {
  error.SetPayload(kCauseUrl, absl::Cord(cause));
  return error;
}

std::string CauseOf(const absl::Status& error) {
  const auto argument = error.GetPayload(absl::StrCat(kElementUrl, "ArgumentName"));
  return std::string(error.GetPayload(kCauseUrl).value_or(argument.value_or(absl::Cord())));
}

std::vector<std::pair<std::string, std::string>> ElementsOf(const absl::Status& error) {
  std::vector<std::pair<std::string, std::string>> elements;
  error.ForEachPayload([&](absl::string_view url, const absl::Cord& text) {
    if (absl::ConsumePrefix(&url, kElementUrl)) elements.emplace_back(url, text);
  });
  return elements;
}

}  // namespace ballast::s3
