// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "gateway/s3/http/body_reader.h"

namespace ballast::s3 {

// Counts the bytes that are taken from another reader, which outlives it.
class CountingReader final : public BufferedReader {
 public:
  explicit CountingReader(BufferedReader* source) : source_(source) {}

  absl::StatusOr<size_t> Read(absl::Span<char> into) override {
    absl::StatusOr<size_t> got = source_->Read(into);
    if (got.ok()) bytes_ += *got;
    return got;
  }
  absl::StatusOr<absl::string_view> Peek() override { return source_->Peek(); }
  void Skip(size_t bytes) override {
    bytes_ += bytes;
    source_->Skip(bytes);
  }

  uint64_t bytes() const { return bytes_; }

 private:
  BufferedReader* const source_;
  uint64_t bytes_ = 0;
};

}  // namespace ballast::s3
