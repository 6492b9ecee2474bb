// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/auth/authenticator.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "gateway/s3/auth/digest.h"
#include "gateway/s3/auth/signature_v2.h"
#include "gateway/s3/auth/signature_v4.h"
#include "gateway/s3/http/s3_error.h"
#include "gateway/s3/model/target.h"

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

}  // namespace

Authenticator::Authenticator(AuthenticatorOptions options, SecretOfKey secret_of_key)
    : Authenticator(
          std::move(options),
          KeyStore{[find = std::move(secret_of_key)](
                       absl::string_view id, absl::string_view) -> absl::StatusOr<std::string> {
            std::optional<std::string> secret = find(id);
            if (!secret.has_value()) return absl::NotFoundError("no such access key");
            return *std::move(secret);
          }}) {}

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
      return MakeError(kAccessDenied, "the presigned URL has expired");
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
    return MakeError(kAccessDenied, "access denied: the request has no Authorization header");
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
    return MakeError(kAccessDenied, "the presigned URL has expired");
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
    return MakeError(
        kRequestTimeTooSkewed,
        absl::StrCat("the request time is too far from the server time, ", absl::FormatTime(now)));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> Authenticator::Secret(const std::string& access_key_id,
                                                  absl::string_view token) const {
  absl::StatusOr<std::string> secret = store_.find_secret(access_key_id, token);
  if (absl::IsNotFound(secret.status())) {
    return MakeError(kInvalidAccessKeyId, "the access key does not exist");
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
