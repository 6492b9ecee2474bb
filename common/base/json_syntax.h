// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"

// Locates the first syntax error in JSON that a user wrote. No result quotes the text, which may
// hold secrets. Pure.

namespace ballast {

struct JsonSyntaxError {
  size_t line = 1;
  size_t column = 1;  // in characters, of the last one that the parser read
  std::string problem;
};

// Absent if the text is one valid JSON value.
std::optional<JsonSyntaxError> FindJsonSyntaxError(absl::string_view text);

// For a text that a parser has refused: "SUBJECT is not valid JSON: line 3, column 7: PROBLEM".
std::string InvalidJsonText(absl::string_view subject, absl::string_view text);

}  // namespace ballast
