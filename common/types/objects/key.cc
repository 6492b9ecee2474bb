// SPDX-License-Identifier: Apache-2.0
#include "common/types/objects/key.h"

#include "absl/strings/str_cat.h"
#include "common/base/printable.h"
#include "common/types/error.h"

namespace ballast {
namespace {

bool IsUtf8(absl::string_view text, bool cut) {
  while (!text.empty()) {
    const size_t bytes =
        static_cast<unsigned char>(text.front()) < 0x80 ? 1 : Utf8CharacterBytes(text, cut);
    if (bytes == 0) {
      return false;
    }
    text.remove_prefix(bytes);
  }
  return true;
}

absl::Status ValidateText(absl::string_view text, absl::string_view what, bool cut) {
  if (text.size() > kKeyBytesMax) {
    return InvalidArgument(
        absl::StrCat(what, " has ", text.size(), " bytes; the limit is ", kKeyBytesMax));
  }
  if (text.find('\0') != absl::string_view::npos) {
    return InvalidArgument(absl::StrCat(what, " contains a NUL byte"));
  }
  if (!IsUtf8(text, cut)) {
    return InvalidArgument(absl::StrCat(what, " is not valid UTF-8"));
  }
  return absl::OkStatus();
}

}  // namespace

bool IsValidUtf8(absl::string_view text) { return IsUtf8(text, /*cut=*/false); }

absl::Status ValidateKey(absl::string_view key) {
  if (key.empty()) {
    return InvalidArgument(
        absl::StrCat("the key is empty; it needs 1 to ", kKeyBytesMax, " bytes"));
  }
  return ValidateText(key, "the key", /*cut=*/false);
}

absl::Status ValidatePrefix(absl::string_view prefix) {
  return ValidateText(prefix, "the prefix", /*cut=*/true);
}

}  // namespace ballast
