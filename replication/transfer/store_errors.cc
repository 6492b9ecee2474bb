// SPDX-License-Identifier: Apache-2.0
#include "replication/transfer/store_errors.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace ballast::s3::importer {
namespace {

constexpr char kErrorCodePayload[] = "ballast/import-error-code";
constexpr char kHttpStatusPayload[] = "ballast/import-http-status";
constexpr char kUnconvertiblePayload[] = "ballast/import-unconvertible";

// In lower case.
constexpr std::pair<RefusalTopic, const char*> kRefusalTexts[] = {
    {RefusalTopic::kCustomerKey, "encrypt"},
    {RefusalTopic::kCustomerKey, "customer"},
    {RefusalTopic::kKmsKey, "kms:"},
    {RefusalTopic::kChecksumMode, "checksum-mode"},
    {RefusalTopic::kChecksums, "checksum"},
    {RefusalTopic::kTags, "x-amz-tagging"},
    {RefusalTopic::kTags, " invalidtag"},
    {RefusalTopic::kAcls, "x-amz-acl"},
    {RefusalTopic::kAcls, " acl"},
    {RefusalTopic::kRedirects, "x-amz-website-redirect-location"},
    {RefusalTopic::kLargeMetadata, " metadatatoolarge"},
    {RefusalTopic::kParts, " invalidpart"},
    {RefusalTopic::kEqualParts, "the same"},
    {RefusalTopic::kUnsupportedHeader, "unsupported header"},
};

}  // namespace

std::string ErrorCodeOf(const absl::Status& status) {
  return std::string(status.GetPayload(kErrorCodePayload).value_or(absl::Cord()));
}

absl::Status WithErrorCode(absl::Status status, absl::string_view code) {
  status.SetPayload(kErrorCodePayload, absl::Cord(code));
  return status;
}

int HttpStatusOf(const absl::Status& status) {
  const std::string text(status.GetPayload(kHttpStatusPayload).value_or(absl::Cord()));
  int http_status = 0;
  return absl::SimpleAtoi(text, &http_status) ? http_status : 0;
}

absl::Status WithHttpStatus(absl::Status status, int http_status) {
  // Clang cannot link the constructor for a temporary string to an Abseil that GCC has built.
  const std::string text = absl::StrCat(http_status);
  status.SetPayload(kHttpStatusPayload, absl::Cord(text));
  return status;
}

absl::Status Unconvertible(absl::string_view reason) {
  absl::Status status = absl::FailedPreconditionError(reason);
  status.SetPayload(kUnconvertiblePayload, absl::Cord());
  return status;
}

bool IsUnconvertible(const absl::Status& status) {
  return status.GetPayload(kUnconvertiblePayload).has_value();
}

bool Mentions(const absl::Status& refusal, RefusalTopic topic) {
  // Without the store's name, which a user has chosen.
  const std::string text =
      absl::AsciiStrToLower(refusal.message().substr(refusal.message().find(':') + 1));
  return absl::c_any_of(kRefusalTexts, [&](const auto& row) {
    return row.first == topic && absl::StrContains(text, row.second);
  });
}

bool AsksForCustomerKey(const absl::Status& refusal) {
  return absl::IsInvalidArgument(refusal) && Mentions(refusal, RefusalTopic::kCustomerKey);
}

}  // namespace ballast::s3::importer
