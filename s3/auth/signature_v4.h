// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/target.h"

namespace ballast::s3 {

// AWS Signature Version 4. Pure.

// "KEY/20261222/us-east-1/s3/aws4_request"; the access key may have slashes.
struct CredentialV4 {
  std::string access_key_id;
  std::string date;
  std::string region;
  std::string service;

  std::string Scope() const;  // all behind the access key
};
absl::StatusOr<CredentialV4> ParseCredentialV4(absl::string_view text);

// What a request says of its signature, in the Authorization header or in the query.
struct SignatureV4 {
  CredentialV4 credential;
  std::vector<std::string> signed_headers;  // lower case, in the order given
  std::string signature;                    // in hex
  std::string time;                         // "20261222T101500Z"
  absl::Time signed_at;
  absl::Duration valid_for;  // of a presigned URL
  std::string payload_hash;  // as signed: hex, or one of the words that stand for it
};
// `body_hash`, in hex, replaces x-amz-content-sha256, which only S3 has.
absl::StatusOr<SignatureV4> ParseHeaderV4(const Request& request, absl::string_view body_hash = "");
absl::StatusOr<SignatureV4> ParseQueryV4(const Request& request, const Query& query);

// The key that a day's signatures are made with.
std::string DeriveKeyV4(absl::string_view secret, const CredentialV4& credential);

// kSignatureDoesNotMatch if `claimed` was not made over `request` with `key`; kAccessDenied if a
// header that changes what the request means was not signed. The text that was signed may have the
// path and the query as sent, or both in the one form that all should send.
absl::Status VerifyV4(const Request& request, const SignatureV4& claimed, absl::string_view key);

// Whether it is another store's header that makes a request do more, and so needs a signature like x-amz-*.
bool IsForeignOrder(const HeaderField& field);

// The request's headers without those that are not signed and that it can do without. They then have no effect.
std::vector<HeaderField> WithoutUnsignedHeaders(const Request& request);

// kSignatureDoesNotMatch, with what the client needs to find its mistake.
absl::Status WrongSignature(absl::string_view access_key_id, absl::string_view signature,
                            absl::string_view signed_text);

// The hex signature of `hash_lines` in one of V4's texts to sign: "ALGORITHM\nTIME\nSCOPE\nLINES".
std::string SignTextV4(absl::string_view key, absl::string_view algorithm, absl::string_view time,
                       absl::string_view scope, absl::string_view lines);

struct ShareLink {
  std::string s3_url;  // scheme://host[:port]
  std::string region;
  std::string access_key_id;
  std::string secret;
  std::string bucket;
  std::string key;
  std::string version_id;  // empty: the current version
  absl::Time signed_at;
  absl::Duration valid_for;
  std::string method = "GET";
  std::string session_token = "";
};

// A presigned URL in the form that browsers send unchanged. Pure.
std::string PresignedUrl(const ShareLink& link);

// Hashes and signatures over short texts; checksum.h has those over bodies. All results are raw
// bytes.

std::string Sha256(absl::string_view text);
std::string HmacSha256(absl::string_view key, absl::string_view text);
std::string HmacSha512(absl::string_view key, absl::string_view text);
std::string HmacSha1(absl::string_view key, absl::string_view text);

// The time it takes tells nothing but the lengths.
bool EqualSecrets(absl::string_view a, absl::string_view b);

}  // namespace ballast::s3
