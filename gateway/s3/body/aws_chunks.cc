// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/body/aws_chunks.h"

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"
#include "gateway/s3/auth/digest.h"
#include "gateway/s3/auth/signature_v4.h"
#include "gateway/s3/http/s3_error.h"

namespace ballast::s3 {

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
