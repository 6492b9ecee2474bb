// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>

#include "absl/strings/string_view.h"

// Text from outside (keys, names, what servers say) made fit for people. A terminal obeys control
// characters: those below U+0020, DEL, and the C1 set U+0080 to U+009F, with which a key could
// clear the screen or rewrite the line before it. U+2028, U+2029 and the marks that turn the
// direction of writing are treated like them: they make a line look like another one. So are bytes
// that are no UTF-8.

namespace ballast {

// Length in bytes of the well-formed UTF-8 character at the start of `text`, which is not empty; 0
// if there is none. With `cut`, a character that the end of `text` cuts short counts with the bytes
// that are there.
size_t Utf8CharacterBytes(absl::string_view text, bool cut = false);

// One line: what a terminal would obey is written as \n, \t, \u001b or, if it is no UTF-8, \xff.
// All else stays, so this is for reading, not for getting the text back.
std::string PrintableText(absl::string_view text);

// The same for text of several lines: newlines stay. Text that is JSON stays the same JSON.
std::string PrintableLines(absl::string_view text);

// One line that stands for exactly one key or other name: the name itself, or $'...' with escapes,
// which shells read as the name, if it has something in it that cannot be printed or begins with
// $'.
std::string PrintableKey(absl::string_view name);

// As PrintableKey, and in quotes also if a shell would take it for more than a plain word.
std::string ShellWord(absl::string_view name);

// The first `bytes_max` bytes of `text`, or fewer so that no UTF-8 character is cut in two.
inline absl::string_view CutText(absl::string_view text, size_t bytes_max) {
  if (text.size() <= bytes_max) {
    return text;
  }
  while (bytes_max > 0 && (static_cast<unsigned char>(text[bytes_max]) & 0xC0) == 0x80) {
    --bytes_max;
  }
  return text.substr(0, bytes_max);
}

}  // namespace ballast
