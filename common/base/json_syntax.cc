// SPDX-License-Identifier: Apache-2.0
#include "common/base/json_syntax.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"

namespace ballast {
namespace {

// The parser writes "CONTEXT - PROBLEM; last read: 'INPUT'...". Only PROBLEM is free of input.
std::string ProblemOfJsonError(const nlohmann::json::exception& error) {
  constexpr int kNumberOverflow = 406;
  if (error.id == kNumberOverflow) return "a number is too large";
  absl::string_view message = error.what();
  message = message.substr(0, message.find("; last read"));
  const size_t dash = message.find(" - ");
  if (dash == absl::string_view::npos) return "syntax error";
  return absl::StrReplaceAll(message.substr(dash + 3),
                             {{"; expected '}'", "; expected ',' or '}'"},
                              {"; expected ']'", "; expected ',' or ']'"},
                              {"'[', '{', or a literal", "a value"},
                              {"invalid literal", "unexpected character; text needs double quotes"},
                              {" literal", ""}});
}

// Ignores all values.
struct JsonErrorRecorder final : nlohmann::json_sax<nlohmann::json> {
  bool null() override { return true; }
  bool boolean(bool) override { return true; }
  bool number_integer(number_integer_t) override { return true; }
  bool number_unsigned(number_unsigned_t) override { return true; }
  bool number_float(number_float_t, const string_t&) override { return true; }
  bool string(string_t&) override { return true; }
  bool binary(binary_t&) override { return true; }
  bool start_object(size_t) override { return true; }
  bool key(string_t&) override { return true; }
  bool end_object() override { return true; }
  bool start_array(size_t) override { return true; }
  bool end_array() override { return true; }
  bool parse_error(size_t bytes_read, const std::string&,
                   const nlohmann::json::exception& error) override {
    offset = std::max<size_t>(bytes_read, 1) - 1;
    problem = ProblemOfJsonError(error);
    return false;
  }

  size_t offset = absl::string_view::npos;
  std::string problem;
};

JsonSyntaxError JsonErrorAfter(absl::string_view before, std::string problem) {
  JsonSyntaxError error{.problem = std::move(problem)};
  for (const char c : before) {
    if (c == '\n') {
      ++error.line;
      error.column = 1;
    } else if ((c & 0xC0) != 0x80) {
      ++error.column;
    }
  }
  return error;
}

}  // namespace

std::optional<JsonSyntaxError> FindJsonSyntaxError(absl::string_view text) {
  JsonErrorRecorder recorder;
  const bool accepted = nlohmann::json::sax_parse(text.begin(), text.end(), &recorder);
  // The parser takes a NUL for the end of the text.
  if (const size_t nul = text.find('\0'); nul < text.size() && nul <= recorder.offset) {
    return JsonErrorAfter(text.substr(0, nul), "a NUL character");
  }
  if (accepted) return std::nullopt;
  return JsonErrorAfter(recorder.offset < text.size() ? text.substr(0, recorder.offset)
                                                      : absl::StripTrailingAsciiWhitespace(text),
                        std::move(recorder.problem));
}

std::string InvalidJsonText(absl::string_view subject, absl::string_view text) {
  std::string message = absl::StrCat(subject, " is not valid JSON");
  if (const std::optional<JsonSyntaxError> error = FindJsonSyntaxError(text)) {
    absl::StrAppend(&message, ": line ", error->line, ", column ", error->column, ": ",
                    error->problem);
  }
  return message;
}

}  // namespace ballast
