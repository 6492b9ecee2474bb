// SPDX-License-Identifier: Apache-2.0
#include "s3/body/payload.h"

#include "absl/algorithm/container.h"
#include "absl/memory/memory.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "catalog/protocol/target.h"
#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "s3/auth/signature_v4.h"
#include "s3/body/md5.h"

namespace ballast::s3 {
namespace {

constexpr absl::string_view kSignedChunks = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD";
constexpr absl::string_view kUnsignedChunks = "STREAMING-UNSIGNED-PAYLOAD-TRAILER";
// So much stays in the processor's cache until every hasher has seen it.
constexpr size_t kHashedStepBytes = KiB(256);

// Completing a multipart upload, the checksums in the headers are those of the object.
bool HeadersSpeakOfObject(const Request& request) {
  if (request.method != "POST") return false;
  const absl::StatusOr<Query> query = ParseQuery(SplitTarget(request.target).query);
  return query.ok() && query->Has("uploadId");
}

// The other headers with this prefix are settings.
bool IsChecksumHeader(absl::string_view name) {
  return absl::ConsumePrefix(&name, "x-amz-checksum-") && name != "algorithm" && name != "type" &&
         name != "mode";
}

absl::Status WrongChecksum(const ErrorCode& code, ChecksumKind kind, const std::string& claimed,
                           const std::string& computed) {
  absl::Status error = MakeError(code, absl::StrCat("the body does not match its ",
                                                    AlgorithmOfChecksumKind(kind), " checksum"));
  if (absl::string_view(code.name) == kPayloadHashMismatch.name) {
    error = WithElement(std::move(error), "ClientComputedContentSHA256",
                        absl::BytesToHexString(claimed));
    return WithElement(std::move(error), "S3ComputedContentSHA256",
                       absl::BytesToHexString(computed));
  }
  error = WithElement(std::move(error), "ExpectedDigest", absl::Base64Escape(claimed));
  error = WithElement(std::move(error), "CalculatedDigest", absl::Base64Escape(computed));
  return kind == ChecksumKind::kMd5 ? error : WithCause(error, "wrong checksum");
}

}  // namespace

absl::StatusOr<std::unique_ptr<Payload>> Payload::Open(const Request& request,
                                                       const Caller& caller) {
  auto payload = absl::WrapUnique(new Payload(*request.body, request.body));
  RETURN_IF_ERROR(payload->ReadHeaders(request, caller));
  return payload;
}

absl::StatusOr<std::unique_ptr<Payload>> Payload::Open(BodyReader& bytes, const Request& claims) {
  auto payload = absl::WrapUnique(new Payload(bytes, nullptr));
  Request headers;
  headers.headers = claims.headers;
  RETURN_IF_ERROR(payload->ReadHeaders(headers, Caller{}));
  return payload;
}

absl::StatusOr<ChecksumKind> Payload::Declare(absl::string_view header) {
  const std::optional<ChecksumKind> kind = ChecksumKindOfHeader(header);
  if (!kind.has_value()) {
    return MakeError(kInvalidRequest, absl::StrCat("unknown checksum algorithm: ", header));
  }
  if (!absl::c_linear_search(declared_, *kind)) declared_.push_back(*kind);
  Need(*kind);
  return *kind;
}

absl::Status Payload::ReadHeaders(const Request& request, const Caller& caller) {
  length_ = request.content_length;
  const absl::string_view hash = request.Get("x-amz-content-sha256");
  if (absl::StartsWith(hash, "STREAMING-") && body_ != nullptr) {
    RETURN_IF_ERROR(OpenChunks(hash, request, caller));
  } else if (!hash.empty() && hash != "UNSIGNED-PAYLOAD") {
    if (hash.size() != 64 || !absl::c_all_of(hash, absl::ascii_isxdigit)) {
      return MakeError(kInvalidRequest, "x-amz-content-sha256 has an invalid value");
    }
    Need(ChecksumKind::kSha256);
    claims_.push_back({ChecksumKind::kSha256, absl::HexStringToBytes(hash), kPayloadHashMismatch});
  }
  if (!chunks_.has_value() && !request.Get("x-amz-trailer").empty()) {
    return MakeError(kInvalidRequest, "x-amz-trailer requires a STREAMING x-amz-content-sha256");
  }
  if (const auto md5 = request.Find("content-md5")) {
    RETURN_IF_ERROR(AddClaim(ChecksumKind::kMd5, *md5, kInvalidDigest));
  }
  if (!HeadersSpeakOfObject(request)) {
    for (const HeaderField& field : request.headers) {
      if (!IsChecksumHeader(field.name)) continue;
      ASSIGN_OR_RETURN(const ChecksumKind kind, Declare(field.name));
      // Whole base64 of another length is another algorithm's; anything else is a damaged value.
      RETURN_IF_ERROR(
          AddClaim(kind, field.value, field.value.size() % 4 == 0 ? kInvalidRequest : kBadDigest));
    }
  }
  return absl::OkStatus();
}

absl::Status Payload::OpenChunks(absl::string_view kind, const Request& request,
                                 const Caller& caller) {
  const bool is_signed = kind == kSignedChunks || kind == absl::StrCat(kSignedChunks, "-TRAILER");
  if (!is_signed && kind != kUnsignedChunks) {
    return MakeError(kInvalidRequest, absl::StrCat("unknown framing of the body: ", kind));
  }
  if (is_signed && !caller.chunks.has_value()) {
    return MakeError(kInvalidRequest, "signed chunks need a signature of version 4 in the headers");
  }
  length_ = std::nullopt;
  if (const auto text = request.Find("x-amz-decoded-content-length")) {
    uint64_t length = 0;
    if (!absl::SimpleAtoi(*text, &length)) {
      return MakeError(kInvalidRequest, "x-amz-decoded-content-length is not a number");
    }
    length_ = length;
  }
  for (const absl::string_view name :
       absl::StrSplit(request.Get("x-amz-trailer"), absl::ByAnyChar(", "), absl::SkipEmpty())) {
    ASSIGN_OR_RETURN(const ChecksumKind checksum, Declare(absl::AsciiStrToLower(name)));
    claims_.push_back({checksum, "", kBadDigest});
  }
  chunks_.emplace(is_signed ? &*caller.chunks : nullptr);
  unframed_.emplace(*body_, &*chunks_);
  reader_ = &*unframed_;
  return absl::OkStatus();
}

absl::Status Payload::AddClaim(ChecksumKind kind, absl::string_view base64,
                               const ErrorCode& error) {
  Claim claim{kind, "", kBadDigest};
  if (!absl::Base64Unescape(base64, &claim.value) || claim.value.size() != ChecksumBytes(kind)) {
    return WithCause(MakeError(error, absl::StrCat("invalid ", AlgorithmOfChecksumKind(kind),
                                                   " checksum: ", base64)),
                     "invalid checksum");
  }
  Need(kind);
  claims_.push_back(std::move(claim));
  return absl::OkStatus();
}

void Payload::Need(ChecksumKind kind) {
  if (absl::c_none_of(checksums_, [&](const Checksum& one) { return one.kind == kind; })) {
    checksums_.push_back({kind, ""});
    // Every stored byte passes through MD5, the slowest step of a write.
    hashers_.push_back(kind == ChecksumKind::kMd5
                           ? InBackground(MakeHasher(kind), length_.value_or(0))
                           : MakeHasher(kind));
  }
}

const std::string& Payload::checksum(ChecksumKind kind) const {
  const size_t index =
      absl::c_find_if(checksums_, [&](const Checksum& one) { return one.kind == kind; }) -
      checksums_.begin();
  CHECK_LT(index, checksums_.size());
  if (hashers_[index] != nullptr) {
    checksums_[index].value = hashers_[index]->Finish();
    hashers_[index] = nullptr;
  }
  return checksums_[index].value;
}

const std::vector<Checksum>& Payload::checksums() const {
  if (ended_) {
    for (const Checksum& one : checksums_) checksum(one.kind);
  }
  return checksums_;
}

absl::StatusOr<size_t> Payload::Read(absl::Span<char> into) {
  if (ended_) {
    return 0;
  }
  ASSIGN_OR_RETURN(const size_t got, reader_->Read(into.subspan(0, kHashedStepBytes)));
  if (got == 0) {
    RETURN_IF_ERROR(CheckEnd());
    ended_ = true;
    return 0;
  }
  read_ += got;
  for (const auto& hasher : hashers_) {
    hasher->Add(absl::string_view(into.data(), got));
  }
  return got;
}

absl::Status Payload::CheckEnd() {
  if (length_.has_value() && read_ != *length_) {
    return MakeError(kIncompleteBody,
                     absl::StrCat("expected ", *length_, " bytes, received ", read_));
  }
  RETURN_IF_ERROR(ReadTrailers());
  for (const Claim& claim : claims_) {
    if (checksum(claim.kind) != claim.value) {
      return WrongChecksum(claim.error, claim.kind, claim.value, checksum(claim.kind));
    }
  }
  return absl::OkStatus();
}

absl::Status Payload::ReadTrailers() {
  if (!chunks_.has_value()) {
    return absl::OkStatus();
  }
  for (const auto& [name, value] : chunks_->trailers()) {
    const auto kind = ChecksumKindOfHeader(name);
    if (!IsChecksumHeader(name)) {
      continue;
    }
    // One that x-amz-trailer did not name could not be computed.
    const auto claim =
        absl::c_find_if(claims_, [&](const Claim& c) { return c.kind == kind && c.value.empty(); });
    if (claim == claims_.end() || !absl::Base64Unescape(value, &claim->value) ||
        claim->value.size() != ChecksumBytes(claim->kind)) {
      return MakeError(kInvalidRequest, absl::StrCat("unexpected or invalid trailer ", name));
    }
  }
  if (absl::c_any_of(claims_, [](const Claim& claim) { return claim.value.empty(); })) {
    return MakeError(kInvalidRequest, "a trailer that x-amz-trailer names is missing");
  }
  ASSIGN_OR_RETURN(const absl::string_view rest, body_->Peek());
  return rest.empty() ? absl::OkStatus()
                      : MakeError(kInvalidRequest, "unexpected bytes after the last chunk");
}

AwsChunks::AwsChunks(const ChunkSigning* signing)
    : signing_(signing), last_signature_(signing != nullptr ? signing->signature : "") {}

absl::Status AwsChunks::OnChunk(absl::string_view extension) {
  if (signing_ == nullptr) {
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(CheckChunk());
  if (!absl::ConsumePrefix(&extension, "chunk-signature=")) {
    return MakeError(kInvalidRequest, "a chunk without a signature");
  }
  claimed_ = std::string(extension);
  hasher_ = MakeHasher(ChecksumKind::kSha256);
  return absl::OkStatus();
}

void AwsChunks::OnBytes(absl::string_view bytes) {
  if (hasher_ != nullptr) {
    hasher_->Add(bytes);
  }
}

absl::Status AwsChunks::OnTrailer(absl::string_view line) {
  line = absl::StripAsciiWhitespace(line);  // some end it with a line feed more
  const size_t colon = line.find(':');
  if (colon == line.npos) {
    return MakeError(kInvalidRequest, "a trailer without a colon");
  }
  std::string name = absl::AsciiStrToLower(line.substr(0, colon));
  std::string value(absl::StripAsciiWhitespace(line.substr(colon + 1)));
  if (name == "x-amz-trailer-signature") {
    trailer_signature_ = std::move(value);
  } else {
    trailers_.emplace_back(std::move(name), std::move(value));
  }
  return absl::OkStatus();
}

absl::Status AwsChunks::OnEnd() {
  if (signing_ == nullptr) {
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(CheckChunk());
  if (trailers_.empty()) {
    return absl::OkStatus();
  }
  std::string lines;
  for (const auto& [name, value] : trailers_) {
    absl::StrAppend(&lines, name, ":", value, "\n");
  }
  return Check(trailer_signature_, "AWS4-HMAC-SHA256-TRAILER",
               absl::BytesToHexString(Sha256(lines)));
}

absl::Status AwsChunks::CheckChunk() {
  if (hasher_ == nullptr) {
    return absl::OkStatus();
  }
  const std::string hash = absl::BytesToHexString(hasher_->Finish());
  hasher_ = nullptr;
  return Check(claimed_, "AWS4-HMAC-SHA256-PAYLOAD",
               absl::StrCat(absl::BytesToHexString(Sha256("")), "\n", hash));
}

absl::Status AwsChunks::Check(absl::string_view claimed, absl::string_view algorithm,
                              absl::string_view lines) {
  const std::string signature =
      SignTextV4(signing_->key, algorithm, signing_->time, signing_->scope,
                 absl::StrCat(last_signature_, "\n", lines));
  if (!EqualSecrets(signature, claimed)) {
    return MakeError(kSignatureDoesNotMatch,
                     "a chunk of the body does not have the signature made");
  }
  last_signature_ = signature;
  return absl::OkStatus();
}

}  // namespace ballast::s3
