// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "gateway/s3/auth/authenticator.h"
#include "gateway/s3/body/aws_chunks.h"
#include "gateway/s3/body/checksum.h"
#include "gateway/s3/http/body_reader.h"
#include "gateway/s3/http/chunked_reader.h"
#include "gateway/s3/http/request.h"
#include "gateway/s3/http/s3_error.h"

namespace ballast::s3 {

// The bytes that a client wants stored or parsed: a request's body without the chunks of AWS, and
// checked against all that the client said of it: the signed SHA-256, the signature of each chunk,
// Content-MD5, x-amz-checksum-* in headers or behind the body, and the length.
//
//   ASSIGN_OR_RETURN(auto payload, Payload::Open(request, caller));
//   payload->Need(ChecksumKind::kMd5);
//   while (true) {
//     ASSIGN_OR_RETURN(size_t bytes, payload->Read(absl::MakeSpan(buffer)));
//     if (bytes == 0) break;  // all is right: commit
//     ...
//   }
//
// Whatever was done with the bytes before must have no effect until Read returned 0. Errors there:
// kPayloadHashMismatch, kBadDigest, kSignatureDoesNotMatch, kIncompleteBody, kInvalidRequest.
class Payload : public BodyReader {
 public:
  // Reads nothing yet. kInvalidDigest or kInvalidRequest if the headers make no sense. `request` and
  // `caller` must outlive the payload.
  static absl::StatusOr<std::unique_ptr<Payload>> Open(const Request& request,
                                                       const Caller& caller);

  // The same for bytes without framing, such as the file of a form. Only the headers of `claims` count.
  static absl::StatusOr<std::unique_ptr<Payload>> Open(BodyReader& bytes, const Request& claims);

  // Also computes this checksum, whether or not the client sent it. Before the first Read.
  void Need(ChecksumKind kind);

  absl::StatusOr<size_t> Read(absl::Span<char> into) override;

  // What Read will bring; absent if the client did not say.
  std::optional<uint64_t> length() const { return length_; }

  // After the end: what the client sent and what was asked for, each kind once.
  const std::vector<Checksum>& checksums() const;
  // One of them. It may wait for the hashing thread, so ask as late as possible.
  const std::string& checksum(ChecksumKind kind) const;

  // The kinds that the client sent as x-amz-checksum-*, in headers or trailers.
  const std::vector<ChecksumKind>& declared() const { return declared_; }

 private:
  struct Claim {
    ChecksumKind kind;
    std::string value;  // empty until the trailer has come
    ErrorCode error;    // if it is not so
  };

  Payload(BodyReader& reader, BufferedReader* body) : body_(body), reader_(&reader) {}
  absl::Status ReadHeaders(const Request& request, const Caller& caller);
  absl::Status OpenChunks(absl::string_view kind, const Request& request, const Caller& caller);
  absl::Status AddClaim(ChecksumKind kind, absl::string_view base64, const ErrorCode& error);
  absl::StatusOr<ChecksumKind> Declare(absl::string_view header);
  absl::Status CheckEnd();
  absl::Status ReadTrailers();

  BufferedReader* const body_;  // null: there can be no framing
  std::optional<AwsChunks> chunks_;
  std::optional<ChunkedReader> unframed_;
  BodyReader* reader_;  // unframed_, or body_ itself
  std::optional<uint64_t> length_;
  uint64_t read_ = 0;
  bool ended_ = false;
  // checksums_[i] has its value once hashers_[i] is null.
  mutable std::vector<std::unique_ptr<Hasher>> hashers_;
  mutable std::vector<Checksum> checksums_;
  std::vector<Claim> claims_;
  std::vector<ChecksumKind> declared_;
};

}  // namespace ballast::s3
