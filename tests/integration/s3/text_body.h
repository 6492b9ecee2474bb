// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/strings/string_view.h"
#include "catalog/protocol/request.h"

namespace ballast::harness {

// The body of a request, from text that outlives it.
class TextBody final : public s3::BufferedReader {
 public:
  explicit TextBody(absl::string_view text) : rest_(text) {}

  absl::StatusOr<size_t> Read(absl::Span<char> into) override {
    const size_t bytes = rest_.copy(into.data(), into.size());
    Skip(bytes);
    return bytes;
  }
  absl::StatusOr<absl::string_view> Peek() override { return rest_; }
  void Skip(size_t bytes) override { rest_.remove_prefix(bytes); }

 private:
  absl::string_view rest_;
};

}  // namespace ballast::harness
