// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "gateway/s3/auth/authenticator.h"
#include "gateway/s3/body/checksum.h"
#include "gateway/s3/http/chunked_reader.h"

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

}  // namespace ballast::s3
