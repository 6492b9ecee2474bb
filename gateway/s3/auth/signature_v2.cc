// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/auth/signature_v2.h"

#include <map>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "gateway/s3/auth/digest.h"
#include "gateway/s3/http/s3_error.h"

namespace ballast::s3 {
namespace {

// The parameters that are signed, in order.
constexpr absl::string_view kSignedParameters[] = {
    "acl",
    "accelerate",
    "analytics",
    "cors",
    "delete",
    "encryption",
    "inventory",
    "lifecycle",
    "location",
    "logging",
    "metrics",
    "notification",
    "partNumber",
    "policy",
    "policyStatus",
    "replication",
    "requestPayment",
    "response-cache-control",
    "response-content-disposition",
    "response-content-encoding",
    "response-content-language",
    "response-content-type",
    "response-expires",
    "restore",
    "select",
    "select-type",
    "tagging",
    "torrent",
    "uploadId",
    "uploads",
    "versionId",
    "versioning",
    "versions",
    "website",
};

std::string Resource(const Request& request, const Query& query,
                     absl::Span<const std::string> domains) {
  std::string text;
  const absl::string_view bucket = BucketOfHost(request.Get("host"), domains);
  if (!bucket.empty()) {
    absl::StrAppend(&text, "/", absl::AsciiStrToLower(bucket));
  }
  absl::StrAppend(&text, SplitTarget(request.target).path);
  char separator = '?';
  for (const absl::string_view name : kSignedParameters) {
    if (query.Has(name)) {
      const absl::string_view value = query.Get(name);
      absl::StrAppend(&text, absl::string_view(&separator, 1), name, value.empty() ? "" : "=",
                      value);
      separator = '&';
    }
  }
  return text;
}

std::string AmzHeaders(const Request& request) {
  std::map<absl::string_view, std::vector<absl::string_view>> headers;
  for (const HeaderField& field : request.headers) {
    if (absl::StartsWith(field.name, "x-amz-")) {
      headers[field.name].push_back(field.value);
    }
  }
  std::string text;
  for (const auto& [name, values] : headers) {
    absl::StrAppend(&text, name, ":", absl::StrJoin(values, ","), "\n");
  }
  return text;
}

}  // namespace

absl::StatusOr<SignatureV2> ParseHeaderV2(const Request& request) {
  absl::string_view text = request.Get("authorization");
  const size_t colon = text.rfind(':');
  if (!absl::ConsumePrefix(&text, "AWS ") || colon == text.npos) {
    return MakeError(kAuthorizationMalformed, "an authorization of V2 is: AWS KEY:SIGNATURE");
  }
  const std::pair<std::string, std::string> sides = absl::StrSplit(text, absl::ByChar(':'));
  SignatureV2 signature{sides.first, sides.second, "", absl::InfinitePast(), false};
  // x-amz-date is signed as a header, and then stands for Date.
  const auto amz_date = request.Find("x-amz-date");
  const absl::string_view date = amz_date.value_or(request.Get("date"));
  signature.date_line = amz_date.has_value() ? "" : std::string(date);
  if (!absl::ParseTime("%a, %d %b %Y %H:%M:%S GMT", date, &signature.time, nullptr) &&
      !absl::ParseTime("%a, %d %b %Y %H:%M:%S %z", date, &signature.time, nullptr)) {
    return MakeError(kAccessDenied, "neither Date nor x-amz-date has a date as of RFC 1123");
  }
  return signature;
}

absl::StatusOr<SignatureV2> ParseQueryV2(const Query& query) {
  SignatureV2 signature{std::string(query.Get("AWSAccessKeyId")),
                        std::string(query.Get("Signature")), std::string(query.Get("Expires")),
                        absl::InfinitePast(), true};
  int64_t seconds = 0;
  if (!absl::SimpleAtoi(signature.date_line, &seconds)) {
    return MakeError(kAccessDenied, "Expires must be seconds since 1970");
  }
  signature.time = absl::FromUnixSeconds(seconds);
  return signature;
}

absl::Status VerifyV2(const Request& request, const Query& query,
                      absl::Span<const std::string> domains, const SignatureV2& claimed,
                      absl::string_view secret) {
  const std::string text =
      absl::StrCat(absl::StrCat(request.method, "\n", request.Get("content-md5"), "\n"),
                   absl::StrCat(request.Get("content-type"), "\n", claimed.date_line, "\n"),
                   AmzHeaders(request), Resource(request, query, domains));
  if (!EqualSecrets(absl::Base64Escape(HmacSha1(secret, text)), claimed.signature)) {
    return MakeError(kSignatureDoesNotMatch,
                     "the signature was not made over this request with this key's secret");
  }
  return absl::OkStatus();
}

}  // namespace ballast::s3
