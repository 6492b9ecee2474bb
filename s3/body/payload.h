// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/s3_error.h"
#include "s3/auth/authenticator.h"
#include "s3/body/checksum.h"
#include "s3/http/message.h"

namespace ballast::s3 {

// What AWS adds to chunks: signatures, each made over the one before, and checksums as trailers.
// Errors: kSignatureDoesNotMatch, kInvalidRequest.
class AwsChunks : public ChunkListener {
 public:
  // `signing` must outlive this; null: the chunks are unsigned.
  explicit AwsChunks(const ChunkSigning* signing);

  absl::Status OnChunk(absl::string_view extension) override;
  void OnBytes(absl::string_view bytes) override;
  absl::Status OnTrailer(absl::string_view line) override;
  absl::Status OnEnd() override;

  // Names in lower case, in the order sent.
  const std::vector<std::pair<std::string, std::string>>& trailers() const { return trailers_; }

 private:
  // Whether the chunk that has just ended is what was signed.
  absl::Status CheckChunk();
  absl::Status Check(absl::string_view claimed, absl::string_view algorithm,
                     absl::string_view lines);

  const ChunkSigning* const signing_;
  std::string last_signature_;
  std::string claimed_;             // signature of the current chunk
  std::unique_ptr<Hasher> hasher_;  // over its bytes; null before the first and after the last
  std::vector<std::pair<std::string, std::string>> trailers_;
  std::string trailer_signature_;
};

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
