// SPDX-License-Identifier: Apache-2.0
#include "gateway/rpc/object_call.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/rpc/process_security.h"
#include "common/rpc/signed_calls.h"
#include "common/types/error.h"
#include "common/types/reserved_keys.h"
#include "gateway/s3/auth/digest.h"
#include "gateway/s3/http/forwarded.h"
#include "gateway/s3/http/s3_error.h"

namespace ballast::gateway_rpc {
namespace {

constexpr char kSubjectMetadata[] = "ballast-subject";

absl::StatusOr<s3::Caller> VerifySignature(BlockingCall& rpc, s3::Rights& rights, absl::Time now) {
  s3::Caller caller;
  caller.access_key_id = rpc.Header(kAccessKeyMetadata);
  caller.session_token = rpc.Header("ballast-session-token");
  const std::string time = rpc.Header("ballast-time");
  int64_t seconds = 0;
  if (caller.anonymous() || !absl::SimpleAtoi(time, &seconds)) {
    return s3::MakeError(
        s3::kSignatureDoesNotMatch,
        "a signed call needs ballast-access-key, and ballast-time in Unix seconds");
  }
  caller.signed_at = absl::FromUnixSeconds(seconds);
  if (absl::AbsDuration(caller.signed_at - now) > s3::AuthenticatorOptions().skew_max) {
    return s3::MakeError(
        s3::kRequestTimeTooSkewed,
        absl::StrCat("ballast-time is too far from the server time, ", absl::ToUnixSeconds(now)));
  }
  const absl::StatusOr<std::string> secret =
      rights.SecretOf(caller.access_key_id, caller.session_token);
  if (absl::IsNotFound(secret.status())) {
    return s3::MakeError(s3::kInvalidAccessKeyId, "the access key does not exist");
  }
  RETURN_IF_ERROR(secret.status());
  const std::string text = absl::StrCat("BALLAST1\n", rpc.method().name(), "\n", time, "\n",
                                        rpc.Header(kSubjectMetadata));
  if (!s3::EqualSecrets(absl::BytesToHexString(s3::HmacSha256(*secret, text)),
                        rpc.Header("ballast-signature"))) {
    return s3::MakeError(s3::kSignatureDoesNotMatch,
                         "the signature does not match; check the secret key");
  }
  return caller;
}

}  // namespace

absl::Status ObjectCall::Authenticate() {
  if (!IsSignedCall(rpc.context())) {
    return CallerOf(rpc.context()).role == Role::kNone
               ? absl::PermissionDeniedError("the caller's certificate is no longer accepted")
               : absl::OkStatus();
  }
  summary.account.clear();
  const absl::Time now = RealClock().WallNow();
  ASSIGN_OR_RETURN(caller_, VerifySignature(rpc, router.rights(), now));
  summary.access_key_id = caller_->access_key_id;
  ASSIGN_OR_RETURN(const s3::iam::Principal principal,
                   router.rights().Identify(caller_->access_key_id, caller_->session_token, now));
  summary.account = principal.account;
  AdmitSignedCall(rpc.context());
  return absl::OkStatus();
}

absl::Status ObjectCall::SetSubject(const std::string& subject) {
  summary.key = subject;
  if (is_signed() && absl::BytesToHexString(s3::Sha256(subject)) != rpc.Header(kSubjectMetadata)) {
    return s3::MakeError(
        s3::kSignatureDoesNotMatch,
        "ballast-subject is not the SHA-256 of the request's key, prefix or bucket");
  }
  // The client here has a node's rights, which no caller gets through this service.
  if (IsReservedKey(subject)) {
    return absl::PermissionDeniedError(
        absl::StrCat("keys below ", kReservedPrefix, " are the store's own"));
  }
  if (summary.operation == "CreateBucket") {
    name_.bucket = subject;
    return absl::OkStatus();
  }
  const std::pair<std::string, std::string> parts =
      absl::StrSplit(subject, absl::MaxSplits('/', 1));
  const bool lists = summary.operation == "ListObjectsV2";
  name_ = {parts.first, lists ? "" : parts.second};
  if (is_signed() && (lists ? !absl::StrContains(subject, '/') : name_.key.empty())) {
    return InvalidArgument(lists ? "with an access key, the prefix must start with BUCKET/"
                                 : "with an access key, the key must be BUCKET/KEY");
  }
  return absl::OkStatus();
}

absl::Status ObjectCall::Serve(S3Equivalent equivalent,
                               std::function<absl::Status(s3::Call&)> handler) {
  // These are for the conditions of policies.
  for (const auto& [key, value] : rpc.context().client_metadata()) {
    const s3::HeaderField header{{key.data(), key.size()}, {value.data(), value.size()}};
    if (absl::c_linear_search(s3::kForwardingHeaders, header.name))
      equivalent.headers.push_back(header);
  }
  const std::string agent = rpc.Header("user-agent");
  equivalent.headers.push_back({"user-agent", agent});
  equivalent.headers.push_back({"authorization", "BALLAST1"});
  return router.Delegate({.operation = summary.operation,
                          .request_id = summary.request_id,
                          .request = {.method = summary.method,
                                      .target = equivalent.query,
                                      .headers = equivalent.headers,
                                      .peer = summary.peer,
                                      .over_tls = IsTlsCall(rpc.context()),
                                      .content_length = equivalent.body_bytes,
                                      .body = equivalent.body},
                          .name = name_,
                          .caller = is_signed() ? &*caller_ : nullptr,
                          .names_bucket = is_signed() || equivalent.names_bucket,
                          .ticket = &ticket},
                         std::move(handler));
}

}  // namespace ballast::gateway_rpc
