// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "absl/strings/string_view.h"

// Sequences of numbers and byte strings. A number is a base-128 varint, as in Protocol Buffers, and a
// string is its length followed by its bytes.

namespace ballast {

class VarintWriter {
 public:
  VarintWriter& Number(uint64_t number) {
    for (; number >= 0x80; number >>= 7) out_.push_back(static_cast<char>(number | 0x80));
    out_.push_back(static_cast<char>(number));
    return *this;
  }
  VarintWriter& Bytes(absl::string_view bytes) {
    Number(bytes.size());
    out_.append(bytes.data(), bytes.size());
    return *this;
  }
  std::string Take() { return std::exchange(out_, {}); }

 private:
  std::string out_;
};

// After malformed or missing input, ok() is false and every value is zero or empty.
class VarintReader {
 public:
  explicit VarintReader(absl::string_view data) : rest_(data) {}

  bool ok() const { return ok_; }
  bool AtEnd() const { return ok_ && rest_.empty(); }

  uint64_t Number() {
    uint64_t number = 0;
    for (int shift = 0; ok_ && shift < 64 && !rest_.empty(); shift += 7) {
      const auto byte = static_cast<uint8_t>(rest_.front());
      rest_.remove_prefix(1);
      number |= uint64_t{byte & 0x7Fu} << shift;
      if (byte < 0x80) return number;
    }
    ok_ = false;
    return 0;
  }
  absl::string_view Bytes() { return Bytes(Number()); }
  // For bytes that their length does not precede.
  absl::string_view Bytes(uint64_t length) {
    ok_ &= length <= rest_.size();
    const absl::string_view bytes = rest_.substr(0, ok_ ? length : 0);
    rest_.remove_prefix(bytes.size());
    return bytes;
  }

 private:
  absl::string_view rest_;
  bool ok_ = true;
};

}  // namespace ballast
