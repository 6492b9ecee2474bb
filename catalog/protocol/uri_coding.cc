// SPDX-License-Identifier: Apache-2.0
#include "catalog/protocol/uri_coding.h"

#include "absl/strings/ascii.h"
#include "catalog/protocol/s3_error.h"

namespace ballast::s3 {
namespace {

int HexDigit(char c) {
  if (c >= '0' && c <= '9') {
    return c - '0';
  }
  const char lower = absl::ascii_tolower(static_cast<unsigned char>(c));
  return lower >= 'a' && lower <= 'f' ? lower - 'a' + 10 : -1;
}

}  // namespace

absl::StatusOr<std::string> UriDecode(absl::string_view encoded, Plus plus) {
  if (encoded.find('%') == encoded.npos && encoded.find('+') == encoded.npos) {
    return std::string(encoded);
  }
  std::string text;
  text.reserve(encoded.size());
  for (size_t i = 0; i < encoded.size(); ++i) {
    const char c = encoded[i];
    if (c == '+' && plus == Plus::kIsSpace) {
      text += ' ';
    } else if (c != '%') {
      text += c;
    } else {
      const int high = i + 2 < encoded.size() ? HexDigit(encoded[i + 1]) : -1;
      const int low = i + 2 < encoded.size() ? HexDigit(encoded[i + 2]) : -1;
      if (high < 0 || low < 0) {
        return MakeError(kInvalidUri, "a % without two hex digits");
      }
      text += static_cast<char>(high * 16 + low);
      i += 2;
    }
  }
  return text;
}

std::string UriEncode(absl::string_view text, Slash slash) {
  constexpr char kDigits[] = "0123456789ABCDEF";
  std::string encoded;
  encoded.reserve(text.size());
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (absl::ascii_isalnum(byte) || c == '-' || c == '.' || c == '_' || c == '~' ||
        (c == '/' && slash == Slash::kKept)) {
      encoded += c;
    } else {
      encoded += '%';
      encoded += kDigits[byte >> 4];
      encoded += kDigits[byte & 15];
    }
  }
  return encoded;
}

}  // namespace ballast::s3
