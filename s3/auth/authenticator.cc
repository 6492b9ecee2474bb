// SPDX-License-Identifier: Apache-2.0
#include "s3/auth/authenticator.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "catalog/protocol/s3_error.h"
#include "common/base/status_macros.h"

namespace ballast::s3 {
namespace {

constexpr size_t kKeysMax = 32768;
constexpr size_t kCachedScopeBytesMax = 128;  // the client chooses the scope

absl::string_view ValueOf(absl::Span<const FormField> fields, absl::string_view name) {
  for (const FormField& field : fields) {
    if (field.name == name) {
      return field.value;
    }
  }
  return "";
}

absl::Status WithServerTime(absl::Status error, const char* element, absl::Time time,
                            absl::Time now) {
  const auto text = [](absl::Time one) {
    return absl::FormatTime("%E4Y-%m-%dT%H:%M:%SZ", one, absl::UTCTimeZone());
  };
  return WithElement(WithElement(std::move(error), element, text(time)), "ServerTime", text(now));
}

absl::Status UrlExpired(absl::Time expiry, absl::Time now) {
  return WithServerTime(MakeError(kAccessDenied, "the presigned URL has expired"), "Expires",
                        expiry, now);
}

absl::Status V2Disabled() {
  return MakeError(kAccessDenied,
                   "signature version 2 is disabled; use version 4, or start with --allow-v2");
}

constexpr absl::string_view kTokenName = "x-amz-security-token";

std::string TokenOf(const Request& request, const Query& query) {
  for (const QueryParameter& parameter : query.parameters()) {
    if (absl::EqualsIgnoreCase(parameter.name, kTokenName)) return parameter.value;
  }
  return std::string(request.Get(kTokenName));
}

// The parameters that are signed, in order.
constexpr absl::string_view kSignedParameters[] = {
    "acl",
    "accelerate",
    "analytics",
    "cors",
    "delete",
    "encryption",
    "inventory",
    "legal-hold",
    "lifecycle",
    "location",
    "logging",
    "metrics",
    "notification",
    "object-lock",
    "ownershipControls",
    "partNumber",
    "policy",
    "policyStatus",
    "publicAccessBlock",
    "replication",
    "requestPayment",
    "response-cache-control",
    "response-content-disposition",
    "response-content-encoding",
    "response-content-language",
    "response-content-type",
    "response-expires",
    "restore",
    "retention",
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

// Clients disagree on these.
constexpr absl::string_view kDisputedParameters[] = {
    "legal-hold", "object-lock", "ownershipControls", "publicAccessBlock", "retention"};

std::string Resource(const Request& request, const Query& query,
                     absl::Span<const std::string> domains, absl::string_view path,
                     bool signs_disputed) {
  std::string text;
  const absl::string_view bucket = BucketOfHost(request.Get("host"), domains);
  if (!bucket.empty()) {
    absl::StrAppend(&text, "/", absl::AsciiStrToLower(bucket));
  }
  absl::StrAppend(&text, path);
  char separator = '?';
  for (const absl::string_view name : kSignedParameters) {
    if (query.Has(name) && (signs_disputed || !std::ranges::contains(kDisputedParameters, name))) {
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
  constexpr const char* kFormats[] = {"%a, %d %b %Y %H:%M:%S GMT", "%a, %d %b %Y %H:%M:%S UTC",
                                      "%a, %d %b %Y %H:%M:%S %z", "%E4Y%m%dT%H%M%SZ"};
  const bool parsed = absl::c_any_of(kFormats, [&](const char* format) {
    return absl::ParseTime(format, date, &signature.time, nullptr);
  });
  if (!parsed || signature.time < absl::UnixEpoch()) {
    return WithCause(MakeError(kAccessDenied, "Date or x-amz-date must hold a valid RFC 1123 date"),
                     date.empty() ? "no date" : "invalid date");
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
  if (signature.signature.empty())
    return MakeError(kAuthorizationQueryError, "Signature is missing");
  signature.time = absl::FromUnixSeconds(seconds);
  return signature;
}

// kSignatureDoesNotMatch if `claimed` was not made over `request` with `secret`.
absl::Status VerifyV2(const Request& request, const Query& query,
                      absl::Span<const std::string> domains, const SignatureV2& claimed,
                      absl::string_view secret) {
  const std::string head =
      absl::StrCat(request.method, "\n", HeaderOrQuery(request, query, "content-md5"), "\n",
                   HeaderOrQuery(request, query, "content-type"), "\n", claimed.date_line, "\n",
                   AmzHeaders(request, query));
  std::string text;
  const auto matches = [&](absl::string_view path) {
    // Whoever holds a presigned URL must not be able to make another operation of it.
    return std::ranges::any_of(std::array{claimed.presigned, true}, [&](bool signs_disputed) {
      text = head + Resource(request, query, domains, path, signs_disputed);
      return EqualSecrets(absl::Base64Escape(HmacSha1(secret, text)), claimed.signature);
    });
  };
  // botocore sends /BUCKET and signs /BUCKET/, which is the same resource.
  const absl::string_view path = SplitTarget(request.target).path;
  const bool names_bucket =
      BucketOfHost(request.Get("host"), domains).empty() && path.size() > 1 && path.rfind('/') == 0;
  if (matches(path) || (names_bucket && matches(absl::StrCat(path, "/")))) {
    return absl::OkStatus();
  }
  return WrongSignature(claimed.access_key_id, claimed.signature, text);
}

}  // namespace

Authenticator::Authenticator(AuthenticatorOptions options, KeyStore store)
    : options_(std::move(options)), store_(std::move(store)) {}

absl::StatusOr<Caller> Authenticator::Authenticate(const Request& request, absl::Time now) {
  const absl::string_view authorization = request.Get("authorization");
  if (absl::StartsWith(authorization, "AWS ")) {
    ASSIGN_OR_RETURN(const SignatureV2 claimed, ParseHeaderV2(request));
    return AuthenticateV2(request, claimed, now);
  }
  if (!authorization.empty()) {
    ASSIGN_OR_RETURN(const SignatureV4 claimed, ParseHeaderV4(request));
    return AuthenticateV4(request, claimed, now);
  }
  if (absl::StrContains(request.target, "X-Amz-Algorithm=")) {
    ASSIGN_OR_RETURN(const Query query, ParseQuery(SplitTarget(request.target).query));
    ASSIGN_OR_RETURN(const SignatureV4 claimed, ParseQueryV4(request, query));
    if (claimed.signed_at > now + options_.skew_max) {
      return MakeError(kAccessDenied, "the presigned URL is not valid yet");
    }
    if (claimed.valid_for <= absl::ZeroDuration() || now > claimed.signed_at + claimed.valid_for) {
      return WithElement(UrlExpired(claimed.signed_at + claimed.valid_for, now), "X-Amz-Expires",
                         query.Get("X-Amz-Expires"));
    }
    std::string token = TokenOf(request, query);
    ASSIGN_OR_RETURN(const std::string key, SigningKey(claimed.credential, token));
    RETURN_IF_ERROR(VerifyV4(request, claimed, key));
    return Caller{claimed.credential.access_key_id,
                  claimed.credential.region,
                  std::nullopt,
                  std::move(token),
                  false,
                  claimed.signed_at};
  }
  if (absl::StrContains(request.target, "AWSAccessKeyId=")) {
    ASSIGN_OR_RETURN(const Query query, ParseQuery(SplitTarget(request.target).query));
    ASSIGN_OR_RETURN(const SignatureV2 claimed, ParseQueryV2(query));
    return AuthenticateV2(request, claimed, now);
  }
  return Caller{};
}

absl::StatusOr<Caller> Authenticator::AuthenticateSts(const Request& request,
                                                      absl::string_view body, absl::Time now) {
  if (request.Get("authorization").empty()) {
    return WithCause(
        MakeError(kAccessDenied, "access denied: the request has no Authorization header"),
        "no signature");
  }
  ASSIGN_OR_RETURN(const SignatureV4 claimed,
                   ParseHeaderV4(request, absl::BytesToHexString(Sha256(body))));
  if (claimed.credential.service != "sts") {
    return MakeError(kSignatureDoesNotMatch, "the credential must be scoped to the service 'sts'");
  }
  return AuthenticateV4(request, claimed, now);
}

absl::StatusOr<Caller> Authenticator::AuthenticateWithBody(const Request& request,
                                                           absl::string_view body, absl::Time now) {
  if (!absl::StartsWith(request.Get("authorization"), "AWS4") ||
      request.Get("x-amz-content-sha256") == "UNSIGNED-PAYLOAD") {
    return MakeError(
        kAccessDenied,
        "sign the request and its body with AWS Signature Version 4, in the Authorization header");
  }
  ASSIGN_OR_RETURN(const SignatureV4 claimed,
                   ParseHeaderV4(request, absl::BytesToHexString(Sha256(body))));
  return AuthenticateV4(request, claimed, now);
}

absl::StatusOr<Caller> Authenticator::AuthenticateV4(const Request& request,
                                                     const SignatureV4& claimed, absl::Time now) {
  RETURN_IF_ERROR(CheckSkew(claimed.signed_at, now));
  const absl::string_view token = request.Get(kTokenName);
  ASSIGN_OR_RETURN(std::string key, SigningKey(claimed.credential, token));
  RETURN_IF_ERROR(VerifyV4(request, claimed, key));
  return Caller{
      claimed.credential.access_key_id,
      claimed.credential.region,
      ChunkSigning{std::move(key), claimed.time, claimed.credential.Scope(), claimed.signature},
      std::string(token),
      false,
      claimed.signed_at};
}

absl::StatusOr<Caller> Authenticator::AuthenticateV2(const Request& request,
                                                     const SignatureV2& claimed, absl::Time now) {
  if (!options_.allow_v2) {
    return V2Disabled();
  }
  if (!claimed.presigned) {
    RETURN_IF_ERROR(CheckSkew(claimed.time, now));
  } else if (now > claimed.time) {
    return UrlExpired(claimed.time, now);
  } else if (absl::c_any_of(request.headers, IsForeignOrder)) {
    return MakeError(kAccessDenied, "a URL of version 2 cannot sign a header that purges or forks");
  }
  ASSIGN_OR_RETURN(const Query query, ParseQuery(SplitTarget(request.target).query));
  std::string token = TokenOf(request, query);
  ASSIGN_OR_RETURN(const std::string secret, Secret(claimed.access_key_id, token));
  RETURN_IF_ERROR(VerifyV2(request, query, options_.domains, claimed, secret));
  return Caller{claimed.access_key_id, "",   std::nullopt,
                std::move(token),      true, claimed.presigned ? absl::UnixEpoch() : claimed.time};
}

absl::StatusOr<FormCaller> Authenticator::AuthenticateForm(absl::Span<const FormField> fields,
                                                           absl::string_view bucket,
                                                           absl::Time now) {
  const absl::string_view encoded = ValueOf(fields, "policy");
  if (encoded.empty()) {
    return FormCaller{};
  }
  FormCaller caller;
  const std::string token(ValueOf(fields, kTokenName));
  if (const auto signature = ValueOf(fields, "x-amz-signature"); !signature.empty()) {
    ASSIGN_OR_RETURN(const CredentialV4 credential,
                     ParseCredentialV4(ValueOf(fields, "x-amz-credential")));
    ASSIGN_OR_RETURN(const std::string key, SigningKey(credential, token));
    if (!EqualSecrets(absl::BytesToHexString(HmacSha256(key, encoded)), signature)) {
      return MakeError(kSignatureDoesNotMatch, "the policy was not signed with this key's secret");
    }
    caller.caller = {credential.access_key_id, credential.region, std::nullopt, token};
    if (absl::Time time;
        absl::ParseTime("%E4Y%m%dT%H%M%SZ", ValueOf(fields, "x-amz-date"), &time, nullptr) &&
        time <= now + options_.skew_max) {
      caller.caller.signed_at = time;
    }
  } else {
    if (ValueOf(fields, "signature").empty()) {
      return MakeError(kInvalidArgument, "the form has a policy but no signature");
    }
    if (!options_.allow_v2) {
      return V2Disabled();
    }
    const std::string access_key_id(ValueOf(fields, "awsaccesskeyid"));
    ASSIGN_OR_RETURN(const std::string secret, Secret(access_key_id, token));
    if (!EqualSecrets(absl::Base64Escape(HmacSha1(secret, encoded)),
                      ValueOf(fields, "signature"))) {
      return MakeError(kSignatureDoesNotMatch, "the policy was not signed with this key's secret");
    }
    caller.caller = {access_key_id, "", std::nullopt, token, true};
  }
  std::string json;
  if (!absl::Base64Unescape(encoded, &json)) {
    return MakeError(kInvalidPolicy, "the policy is not in base64");
  }
  ASSIGN_OR_RETURN(const PostPolicy policy, PostPolicy::Parse(json));
  RETURN_IF_ERROR(policy.Check(fields, bucket, now));
  caller.file_bytes_min = policy.file_bytes_min();
  caller.file_bytes_max = policy.file_bytes_max();
  return caller;
}

absl::Status Authenticator::CheckSkew(absl::Time signed_at, absl::Time now) const {
  if (signed_at > now + options_.skew_max || signed_at < now - options_.skew_max) {
    const absl::Status skewed = MakeError(
        kRequestTimeTooSkewed,
        absl::StrCat("the request time is too far from the server time, ", absl::FormatTime(now)));
    return WithElement(WithServerTime(skewed, "RequestTime", signed_at, now),
                       "MaxAllowedSkewMilliseconds",
                       absl::StrCat(absl::ToInt64Milliseconds(options_.skew_max)));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> Authenticator::Secret(const std::string& access_key_id,
                                                  absl::string_view token) const {
  absl::StatusOr<std::string> secret = store_(access_key_id, token);
  if (absl::IsNotFound(secret.status())) {
    return WithElement(MakeError(kInvalidAccessKeyId, "the access key does not exist"),
                       "AWSAccessKeyId", access_key_id);
  }
  return secret;
}

absl::StatusOr<std::string> Authenticator::SigningKey(const CredentialV4& credential,
                                                      absl::string_view token) {
  ASSIGN_OR_RETURN(const std::string secret, Secret(credential.access_key_id, token));
  const std::string scope = absl::StrCat(credential.access_key_id, "/", credential.Scope());
  {
    absl::ReaderMutexLock lock(&mu_);
    const auto found = keys_.find(scope);
    if (found != keys_.end() && found->second.secret == secret) {
      return found->second.key;
    }
  }
  const std::string key = DeriveKeyV4(secret, credential);
  if (scope.size() > credential.access_key_id.size() + kCachedScopeBytesMax) return key;
  absl::MutexLock lock(&mu_);
  if (keys_.size() >= kKeysMax) {
    keys_.clear();
  }
  keys_[scope] = {secret, key};
  return key;
}

}  // namespace ballast::s3
