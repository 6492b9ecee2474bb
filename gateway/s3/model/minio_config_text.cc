// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/minio_config_text.h"

#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/events.h"

namespace ballast::s3::config {
namespace {

constexpr size_t kConfigTextBytesMax = KiB(256);
constexpr size_t kConfigKeyBytesMax = 64;

struct ConfigLine {
  std::string entry;
  absl::string_view rest;
};

absl::StatusOr<std::vector<ConfigLine>> SplitConfigLines(absl::string_view text) {
  if (text.size() > kConfigTextBytesMax)
    return absl::InvalidArgumentError("a configuration has at most 256 KiB");
  std::vector<ConfigLine> lines;
  int number = 0;
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    ++number;
    line = absl::StripAsciiWhitespace(line);
    if (line.empty() || line.front() == '#') continue;
    const absl::string_view word = line.substr(0, line.find(' '));
    const absl::string_view entry = absl::StripSuffix(word, ":_");
    if (!IsEventTargetName(entry.substr(0, entry.find(':'))) ||
        !IsEventTargetName(TargetOf(entry)) || PrintableText(line) != line) {
      return absl::InvalidArgumentError(
          absl::StrCat("line ", number,
                       " must be printable and start with SUBSYSTEM[:TARGET], where a target has 1 "
                       "to 64 letters, digits, hyphens and underscores"));
    }
    lines.push_back({std::string(entry), absl::StripAsciiWhitespace(line.substr(word.size()))});
  }
  if (lines.empty()) return absl::InvalidArgumentError("the configuration has no lines");
  return lines;
}

// The KEY of a text that starts with "KEY="; otherwise empty.
absl::string_view LeadingKey(absl::string_view text) {
  const size_t end = text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_");
  return end <= kConfigKeyBytesMax && text[end] == '=' ? text.substr(0, end) : "";
}

// mc joins its arguments without quotes, so a value extends to the next key.
absl::StatusOr<Values> ParseConfigValues(const ConfigLine& line) {
  Values values;
  for (absl::string_view rest = line.rest; !rest.empty();) {
    const std::string key(LeadingKey(rest));
    if (key.empty()) return absl::InvalidArgumentError(line.entry + ": expected KEY=VALUE");
    rest.remove_prefix(key.size() + 1);
    const bool quoted = absl::StartsWith(rest, "\"") || absl::StartsWith(rest, "'");
    absl::string_view value;
    const auto is_closed = [&] { return value.size() >= 2 && value.back() == value.front(); };
    size_t end = 0;
    for (; end <= rest.size(); ++end) {
      if (end < rest.size() && (rest[end] != ' ' || LeadingKey(rest.substr(end + 1)).empty()))
        continue;
      value = absl::StripTrailingAsciiWhitespace(rest.substr(0, end));
      if (!quoted || is_closed()) break;
    }
    if (quoted && !is_closed())
      return absl::InvalidArgumentError(absl::StrCat(line.entry, ": ", key, " has an open quote"));
    values[key] = std::string(quoted ? value.substr(1, value.size() - 2) : value);
    rest = absl::ClippedSubstr(rest, end + 1);
  }
  return values;
}

// The secrets among keys that the table does not list are unknown.
bool IsPublicKey(const Subsystem* row, const std::string& key) {
  return row != nullptr && !IsListed(row->secret, key) &&
         DefaultsIn(absl::StrCat("enable comment ", row->applied, " ", row->ignored, " ",
                                 row->unsupported))
             .contains(key);
}

void CompleteLine(const Subsystem& row, Values& values) {
  const auto address = values.find(std::string(row.address));
  // MinIO exports some unused subsystems without `enable`.
  if (IsListed(row.applied, "enable") && (address == values.end() || !address->second.empty()))
    values.emplace("enable", "on");
  for (auto& [key, value] : values) {
    if (IsListed(row.pem, key)) absl::StrReplaceAll({{"\\n", "\n"}}, &value);
  }
}

std::string InOneLine(const std::string& text) {
  return PrintableText(absl::StrReplaceAll(text, {{"\n", "\\n"}}));
}

}  // namespace

absl::StatusOr<Settings> SetLines(Settings settings, absl::string_view text) {
  ASSIGN_OR_RETURN(const std::vector<ConfigLine> lines, SplitConfigLines(text));
  for (const ConfigLine& line : lines) {
    ASSIGN_OR_RETURN(Values values, ParseConfigValues(line));
    const Subsystem* const row = SubsystemOf(line.entry);
    if (row != nullptr && !values.empty()) CompleteLine(*row, values);
    for (const auto& [key, value] : values) settings[line.entry][key] = value;
  }
  return Normalize(std::move(settings));
}

absl::StatusOr<Settings> ResetLines(Settings settings, absl::string_view text) {
  ASSIGN_OR_RETURN(const std::vector<ConfigLine> lines, SplitConfigLines(text));
  for (const ConfigLine& line : lines) {
    const Subsystem* const row = SubsystemOf(line.entry);
    if (!settings.contains(line.entry) && (row == nullptr || row->name != line.entry))
      return absl::NotFoundError(line.entry + " does not exist in the stored configuration");
    if (line.rest.empty()) settings.erase(line.entry);
    const std::vector<std::string> keys = absl::StrSplit(line.rest, ' ', absl::SkipEmpty());
    for (const std::string& key : keys) {
      const bool is_known = IsPublicKey(row, key) || (row != nullptr && IsListed(row->secret, key));
      if (settings[line.entry].erase(key) == 0 && !is_known)
        return absl::InvalidArgumentError(line.entry + ": a key to reset is unknown");
    }
  }
  return Normalize(std::move(settings));
}

absl::StatusOr<std::string> FormatLines(const Settings& settings, const Settings& variables,
                                        const std::string& selector, bool with_secrets) {
  Settings shown = settings;
  for (const auto& entry : variables) shown.try_emplace(entry.first);
  for (const Subsystem& row : Subsystems()) {
    if (!row.applied.empty() || !selector.empty()) shown.try_emplace(std::string(row.name));
  }
  std::string text;
  for (auto& [entry, values] : shown) {
    if (!selector.empty() && !IsEntryOf(entry, selector) &&
        entry != absl::StripSuffix(absl::StripSuffix(selector, ":_"), ":")) {
      continue;
    }
    const Subsystem* const row = SubsystemOf(entry);
    if (row != nullptr) values.merge(DefaultsIn(row->applied));
    for (const auto& [key, value] : variables.contains(entry) ? variables.at(entry) : Values()) {
      if (IsPublicKey(row, key))
        text += InOneLine(absl::StrCat("# ", VariableOf(entry, key), "=", value)) + "\n";
    }
    text += PrintableText(entry);
    for (const auto& [key, value] : values) {
      if (!with_secrets && !value.empty() && !IsPublicKey(row, key)) continue;
      const char* const quote = value.find_first_of(" \"'") == std::string::npos ? "" : "\"";
      text += InOneLine(absl::StrCat(" ", key, "=", quote, value, quote));
    }
    text += "\n";
  }
  if (!text.empty()) return text;
  return absl::InvalidArgumentError(absl::StrCat("there is no target or subsystem '",
                                                 PrintableText(selector.substr(0, 128)), "'"));
}

}  // namespace ballast::s3::config
