// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/body/payload.h"

#include "absl/algorithm/container.h"
#include "absl/memory/memory.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/status_macros.h"

namespace ballast::s3 {
namespace {

constexpr absl::string_view kSignedChunks = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD";
constexpr absl::string_view kUnsignedChunks = "STREAMING-UNSIGNED-PAYLOAD-TRAILER";

// Completing a multipart upload, the checksums in the headers are those of the object.
bool HeadersSpeakOfObject(const Request& request) {
  return request.method == "POST" && absl::StrContains(request.target, "uploadId=");
}

}  // namespace

absl::StatusOr<std::unique_ptr<Payload>> Payload::Open(const Request& request,
                                                       const Caller& caller) {
  auto payload = absl::WrapUnique(new Payload(request));
  RETURN_IF_ERROR(payload->ReadHeaders(request, caller));
  return payload;
}

absl::Status Payload::ReadHeaders(const Request& request, const Caller& caller) {
  length_ = request.content_length;
  const absl::string_view hash = request.Get("x-amz-content-sha256");
  if (absl::StartsWith(hash, "STREAMING-")) {
    RETURN_IF_ERROR(OpenChunks(hash, request, caller));
  } else if (!hash.empty() && hash != "UNSIGNED-PAYLOAD") {
    if (hash.size() != 64 || !absl::c_all_of(hash, absl::ascii_isxdigit)) {
      return MakeError(kInvalidRequest, "x-amz-content-sha256 has no known value");
    }
    Need(ChecksumKind::kSha256);
    claims_.push_back({ChecksumKind::kSha256, absl::HexStringToBytes(hash), kPayloadHashMismatch});
  }
  if (const auto md5 = request.Find("content-md5")) {
    RETURN_IF_ERROR(AddClaim(ChecksumKind::kMd5, *md5, kInvalidDigest));
  }
  if (!HeadersSpeakOfObject(request)) {
    for (const HeaderField& field : request.headers) {
      if (const auto kind = ChecksumKindOfHeader(field.name)) {
        RETURN_IF_ERROR(AddClaim(*kind, field.value, kInvalidRequest));
      }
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
      return MakeError(kInvalidRequest, "x-amz-decoded-content-length is no number");
    }
    length_ = length;
  }
  for (const absl::string_view name : absl::StrSplit(request.Get("x-amz-trailer"), ',')) {
    if (const auto checksum =
            ChecksumKindOfHeader(absl::AsciiStrToLower(absl::StripAsciiWhitespace(name)))) {
      Need(*checksum);
      claims_.push_back({*checksum, "", kBadDigest});
    }
  }
  chunks_.emplace(is_signed ? &*caller.chunks : nullptr);
  unframed_.emplace(body_, &*chunks_);
  reader_ = &*unframed_;
  return absl::OkStatus();
}

absl::Status Payload::AddClaim(ChecksumKind kind, absl::string_view base64,
                               const ErrorCode& error) {
  Claim claim{kind, "", kBadDigest};
  if (!absl::Base64Unescape(base64, &claim.value) || claim.value.size() != ChecksumBytes(kind)) {
    return MakeError(error, absl::StrCat("no checksum of its kind: ", base64));
  }
  Need(kind);
  claims_.push_back(std::move(claim));
  return absl::OkStatus();
}

void Payload::Need(ChecksumKind kind) {
  if (absl::c_none_of(hashers_, [&](const auto& hasher) { return hasher.first == kind; })) {
    hashers_.emplace_back(kind, MakeHasher(kind));
  }
}

absl::StatusOr<size_t> Payload::Read(absl::Span<char> into) {
  if (ended_) {
    return 0;
  }
  ASSIGN_OR_RETURN(const size_t got, reader_->Read(into));
  if (got == 0) {
    RETURN_IF_ERROR(CheckEnd());
    ended_ = true;
    return 0;
  }
  read_ += got;
  for (const auto& [kind, hasher] : hashers_) {
    hasher->Add(absl::string_view(into.data(), got));
  }
  return got;
}

absl::Status Payload::CheckEnd() {
  if (length_.has_value() && read_ != *length_) {
    return MakeError(kIncompleteBody,
                     absl::StrCat("announced: ", *length_, " bytes; came: ", read_));
  }
  RETURN_IF_ERROR(ReadTrailers());
  for (const auto& [kind, hasher] : hashers_) {
    checksums_.push_back({kind, hasher->Finish()});
  }
  for (const Claim& claim : claims_) {
    for (const Checksum& checksum : checksums_) {
      if (checksum.kind == claim.kind && checksum.value != claim.value) {
        return MakeError(claim.error, "the body does not have the checksum that was sent with it");
      }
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
    if (!kind.has_value()) {
      continue;
    }
    // One that x-amz-trailer did not name could not be computed.
    const auto claim = absl::c_find_if(
        claims_, [&](const Claim& c) { return c.kind == *kind && c.value.empty(); });
    if (claim == claims_.end() || !absl::Base64Unescape(value, &claim->value) ||
        claim->value.size() != ChecksumBytes(*kind)) {
      return MakeError(kInvalidRequest, absl::StrCat("an unexpected or unfit trailer ", name));
    }
  }
  if (absl::c_any_of(claims_, [](const Claim& claim) { return claim.value.empty(); })) {
    return MakeError(kInvalidRequest, "a trailer that x-amz-trailer names did not come");
  }
  ASSIGN_OR_RETURN(const absl::string_view rest, body_.Peek());
  return rest.empty() ? absl::OkStatus()
                      : MakeError(kInvalidRequest, "there are bytes behind the last chunk");
}

}  // namespace ballast::s3
