// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/target.h"
#include "s3/auth/post_policy.h"
#include "s3/auth/signature_v4.h"

namespace ballast::s3 {

// AWS Signature Version 2, which old clients know alone. Pure.

struct SignatureV2 {
  std::string access_key_id;
  std::string signature;  // in base64
  std::string date_line;  // as signed: a date, or the seconds at which a presigned URL expires
  absl::Time time;        // of the signature, or of the expiry
  bool presigned = false;
};

// What the signatures of a body's chunks are made with (V4).
struct ChunkSigning {
  std::string key;        // derived from the secret
  std::string time;       // "20261222T101500Z"
  std::string scope;      // "20261222/us-east-1/s3/aws4_request"
  std::string signature;  // of the head: the first link of the chain
};

// Who asks.
struct Caller {
  std::string access_key_id;  // empty: nobody signed, the request is anonymous
  std::string region;         // as the client named it; empty with V2
  // Set if the request was signed by V4 in its headers.
  std::optional<ChunkSigning> chunks;
  std::string session_token = "";  // as sent; it counts only with the id of a session
  bool signature_v2 = false;
  absl::Time signed_at = absl::UnixEpoch();  // as the signer says; URLs and forms of V2 do not

  bool anonymous() const { return access_key_id.empty(); }
};

struct FormCaller {
  Caller caller;
  // What the policy allows as length of the file.
  uint64_t file_bytes_min = 0;
  uint64_t file_bytes_max = UINT64_MAX;
};

struct AuthenticatorOptions {
  bool allow_v2 = false;
  std::vector<std::string> domains = {};  // as ParseObjectName's: V2 signs the bucket's name
  absl::Duration skew_max = absl::Minutes(15);
};

// Says who made a request, by its signature: AWS Signature V4 in the Authorization header or in the
// query, V2 in both places if allowed, or the signed policy of an upload by form. It says nothing
// about what the caller may do. Any region and any service name are accepted.
//
// Thread-safe. Keeps derived keys, as many as fit a bounded table.
//
// Errors, beside those for malformed input: kInvalidAccessKeyId, kSignatureDoesNotMatch,
// kRequestTimeTooSkewed; kAccessDenied for a presigned URL or a policy that has expired, or that
// does not allow what is asked, and for V2 where it is off.
class Authenticator {
 public:
  // The secret of an access key. NOT_FOUND if there is no such key. Other errors are passed on. Thread-safe.
  using KeyStore = std::function<absl::StatusOr<std::string>(absl::string_view access_key_id,
                                                             absl::string_view session_token)>;

  Authenticator(AuthenticatorOptions options, KeyStore store);

  // Reads the head alone. What the signature says of the body is checked by Payload.
  absl::StatusOr<Caller> Authenticate(const Request& request, absl::Time now);

  // For the Security Token Service: V4 in the header, for the service "sts" and over this body.
  absl::StatusOr<Caller> AuthenticateSts(const Request& request, absl::string_view body,
                                         absl::Time now);

  // The same for the admin API, with any service name.
  absl::StatusOr<Caller> AuthenticateWithBody(const Request& request, absl::string_view body,
                                              absl::Time now);

  // For POST with multipart/form-data to `bucket`. Anonymous without a policy.
  absl::StatusOr<FormCaller> AuthenticateForm(absl::Span<const FormField> fields,
                                              absl::string_view bucket, absl::Time now);

 private:
  struct DerivedKey {
    std::string secret;  // that it was derived from
    std::string key;
  };

  absl::StatusOr<Caller> AuthenticateV4(const Request& request, const SignatureV4& claimed,
                                        absl::Time now);
  absl::StatusOr<Caller> AuthenticateV2(const Request& request, const SignatureV2& claimed,
                                        absl::Time now);
  absl::Status CheckSkew(absl::Time signed_at, absl::Time now) const;
  absl::StatusOr<std::string> Secret(const std::string& access_key_id,
                                     absl::string_view token) const;
  absl::StatusOr<std::string> SigningKey(const CredentialV4& credential, absl::string_view token);

  const AuthenticatorOptions options_;
  const KeyStore store_;
  absl::Mutex mu_;
  absl::flat_hash_map<std::string, DerivedKey> keys_ ABSL_GUARDED_BY(mu_);  // by key id and scope
};

}  // namespace ballast::s3
