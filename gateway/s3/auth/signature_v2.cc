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
                     absl::Span<const std::string> domains, absl::string_view path) {
  std::string text;
  const absl::string_view bucket = BucketOfHost(request.Get("host"), domains);
  if (!bucket.empty()) {
    absl::StrAppend(&text, "/", absl::AsciiStrToLower(bucket));
  }
  absl::StrAppend(&text, path);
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

// Headers that travel in the query take effect, so they are signed as headers.
absl::string_view HeaderOrQuery(const Request& request, const Query& query,
                                absl::string_view name) {
  const auto parameter = absl::c_find_if(query.parameters(), [&](const QueryParameter& one) {
    return absl::EqualsIgnoreCase(one.name, name);
  });
  return request.Find(name).value_or(parameter == query.parameters().end() ? absl::string_view()
                                                                           : parameter->value);
}

std::string AmzHeaders(const Request& request, const Query& query) {
  std::map<std::string, std::vector<absl::string_view>> headers;
  for (const HeaderField& field : request.headers) {
    if (absl::StartsWith(field.name, "x-amz-")) {
      headers[std::string(field.name)].push_back(field.value);
    }
  }
  for (const QueryParameter& parameter : query.parameters()) {
    const std::string name = absl::AsciiStrToLower(parameter.name);
    if (absl::StartsWith(name, "x-amz-") && request.Find(name) != parameter.value) {
      headers[name].push_back(parameter.value);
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
    return MakeError(kInvalidArgument, "a version 2 authorization has the form AWS KEY:SIGNATURE");
  }
  const std::pair<std::string, std::string> sides = absl::StrSplit(text, absl::ByChar(':'));
  SignatureV2 signature{sides.first, sides.second, "", absl::InfinitePast(), false};
  // x-amz-date is signed as a header, and then stands for Date.
  const auto amz_date = request.Find("x-amz-date");
  const absl::string_view date = amz_date.value_or(request.Get("date"));
  signature.date_line = amz_date.has_value() ? "" : std::string(date);
  const bool parsed =
      absl::ParseTime("%a, %d %b %Y %H:%M:%S GMT", date, &signature.time, nullptr) ||
      absl::ParseTime("%a, %d %b %Y %H:%M:%S %z", date, &signature.time, nullptr);
  if (!parsed || signature.time < absl::UnixEpoch()) {
    return MakeError(kAccessDenied, "Date or x-amz-date must hold a valid RFC 1123 date");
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
  const std::string head =
      absl::StrCat(request.method, "\n", HeaderOrQuery(request, query, "content-md5"), "\n",
                   HeaderOrQuery(request, query, "content-type"), "\n", claimed.date_line, "\n",
                   AmzHeaders(request, query));
  const auto matches = [&](absl::string_view path) {
    const std::string text = head + Resource(request, query, domains, path);
    return EqualSecrets(absl::Base64Escape(HmacSha1(secret, text)), claimed.signature);
  };
  // botocore sends /BUCKET and signs /BUCKET/, which is the same resource.
  const absl::string_view path = SplitTarget(request.target).path;
  const bool names_bucket =
      BucketOfHost(request.Get("host"), domains).empty() && path.size() > 1 && path.rfind('/') == 0;
  if (matches(path) || (names_bucket && matches(absl::StrCat(path, "/")))) {
    return absl::OkStatus();
  }
  return MakeError(kSignatureDoesNotMatch, "the signature does not match; check the secret key");
}

}  // namespace ballast::s3
