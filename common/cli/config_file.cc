// SPDX-License-Identifier: Apache-2.0
#include "common/cli/config_file.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "common/cli/text_file.h"

namespace ballast::cli {
namespace {

void SkipBlanks(absl::string_view* text) { *text = absl::StripLeadingAsciiWhitespace(*text); }

bool IsEnd(absl::string_view rest) { return rest.empty() || rest[0] == '#'; }

// Takes a value in quotes off the front of `text`.
bool TakeQuoted(absl::string_view* text, std::string* value) {
  const char quote = (*text)[0];
  size_t end = 1;
  while (end < text->size() && (*text)[end] != quote) {
    end += quote == '"' && (*text)[end] == '\\' ? 2 : 1;
  }
  if (end >= text->size()) {
    return false;
  }
  const absl::string_view inner = text->substr(1, end - 1);
  text->remove_prefix(end + 1);
  if (quote == '"') {
    return absl::CUnescape(inner, value);
  }
  *value = std::string(inner);
  return true;
}

// Takes a value that ends before a comment or, in a list, before the next value.
bool TakeBare(absl::string_view* text, bool in_list, std::string* value) {
  size_t end = 0;
  while (end < text->size() && !(in_list && absl::StrContains(",]", (*text)[end])) &&
         !((*text)[end] == '#' && (end == 0 || absl::ascii_isspace((*text)[end - 1])))) {
    ++end;
  }
  *value = std::string(absl::StripTrailingAsciiWhitespace(text->substr(0, end)));
  text->remove_prefix(end);
  return !value->empty();
}

bool TakeValue(absl::string_view* text, bool in_list, std::string* value) {
  SkipBlanks(text);
  const bool quoted = !text->empty() && absl::StrContains("\"'", (*text)[0]);
  const bool taken = quoted ? TakeQuoted(text, value) : TakeBare(text, in_list, value);
  SkipBlanks(text);
  return taken;
}

bool TakeList(absl::string_view* text, std::vector<std::string>* values) {
  text->remove_prefix(1);
  SkipBlanks(text);
  while (!absl::StartsWith(*text, "]")) {
    if (!TakeValue(text, /*in_list=*/true, &values->emplace_back())) {
      return false;
    }
    if (absl::StartsWith(*text, ",")) {
      text->remove_prefix(1);
      SkipBlanks(text);
    } else if (!absl::StartsWith(*text, "]")) {
      return false;
    }
  }
  text->remove_prefix(1);
  SkipBlanks(text);
  return true;
}

// True if a word processor or a web page has replaced the quotes or spaces around a value.
bool HasTypography(absl::string_view value) {
  value = absl::StripAsciiWhitespace(value.substr(0, value.find(" #")));
  for (const absl::string_view mark : {"\u201c", "\u201d", "\u201e", "\u2018", "\u00a0"}) {
    if (absl::StartsWith(value, mark)) {
      return true;
    }
  }
  return absl::EndsWith(value, "\u00a0");
}

// "" or what is wrong with the line.
std::string ParseLine(absl::string_view line, std::string* section, ConfigEntry* entry) {
  if (line[0] == '[') {
    const size_t end = line.find(']');
    if (end == absl::string_view::npos ||
        !IsEnd(absl::StripLeadingAsciiWhitespace(line.substr(end + 1)))) {
      return "expected a section header of the form [SUBCOMMAND]";
    }
    *section =
        absl::StrReplaceAll(absl::StripAsciiWhitespace(line.substr(1, end - 1)), {{".", " "}});
    return "";
  }
  const size_t equals = line.find_first_of("=#");
  entry->name = std::string(absl::StripAsciiWhitespace(line.substr(0, equals)));
  if (entry->name.empty()) {
    return "the name before '=' is missing";
  }
  if (!std::all_of(entry->name.begin(), entry->name.end(), absl::ascii_isascii)) {
    return "the name contains a non-ASCII character, such as a no-break space or a long dash";
  }
  if (equals == absl::string_view::npos || line[equals] == '#') {
    return "";
  }
  absl::string_view rest = line.substr(equals + 1);
  SkipBlanks(&rest);
  if (HasTypography(absl::StripPrefix(rest, "["))) {
    return "the value has typographic quotes or a no-break space; use \" and plain spaces";
  }
  const bool taken = absl::StartsWith(rest, "[")
                         ? TakeList(&rest, &entry->values)
                         : TakeValue(&rest, /*in_list=*/false, &entry->values.emplace_back());
  return taken && IsEnd(rest)
             ? ""
             : "expected a value of the form text, \"text\" or [ \"one\", \"two\" ]";
}

}  // namespace

std::string ParseConfig(absl::string_view text, std::vector<ConfigEntry>* entries) {
  const absl::StatusOr<std::string> lines = NormalizeText(text);
  if (!lines.ok()) {
    return std::string(lines.status().message());
  }
  std::string section;
  int number = 0;
  for (absl::string_view line : absl::StrSplit(*lines, '\n')) {
    ++number;
    line = absl::StripAsciiWhitespace(line);
    if (IsEnd(line)) {
      continue;
    }
    ConfigEntry entry;
    const std::string wrong = ParseLine(line, &section, &entry);
    if (!wrong.empty()) {
      return absl::StrCat("line ", number, ": ", wrong);
    }
    if (!entry.name.empty()) {
      entry.section = section;
      entry.line = number;
      entries->push_back(std::move(entry));
    }
  }
  return "";
}

std::string ReadConfig(const std::string& path, std::vector<ConfigEntry>* entries) {
  const absl::StatusOr<std::string> text = ReadTextFile(path);
  return text.ok() ? ParseConfig(*text, entries) : std::string(text.status().message());
}

std::string UnknownSetting(const ConfigEntry& entry) {
  const bool is_name = !entry.values.empty() && entry.values[0] != "=" /* Base64 padding */ &&
                       std::all_of(entry.name.begin(), entry.name.end(), [](char c) {
                         return absl::ascii_isalpha(c) || c == '-' || c == '_';
                       });
  return is_name ? absl::StrCat("unknown flag '", entry.name, "'")
                 : "expected NAME = VALUE, where NAME is a flag without its leading dashes";
}

}  // namespace ballast::cli
