// SPDX-License-Identifier: Apache-2.0
#include "importer/s3/hidden_patterns.h"

#include <algorithm>
#include <map>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace ballast::s3::importer {
namespace {

// How many bytes of `key` tell it from `other`. Exceeds its size if `other` starts with it.
size_t DistinctBytes(const std::string& key, const std::string& other) {
  if (other.empty()) return 0;
  return std::mismatch(key.begin(), key.end(), other.begin(), other.end()).first - key.begin() + 1;
}

bool ContinuesCharacter(char byte) { return (static_cast<unsigned char>(byte) & 0xc0) == 0x80; }

std::string AnyEnding(absl::string_view rest) {
  std::string pattern = "*";
  for (auto slashes = absl::c_count(rest, '/'); slashes > 0; --slashes) pattern += "/*";
  return pattern;
}

}  // namespace

std::string LiteralPattern(absl::string_view text) {
  std::string pattern;
  for (const char c : text) {
    // In brackets, an escaped star cannot become half of a "**".
    pattern += absl::StrContains("*?[\\", c) ? std::string{'[', '\\', c, ']'} : std::string{c};
  }
  return pattern;
}

std::vector<std::string> PatternsOfRun(const KeyRun& run) {
  std::set<std::string> patterns;
  // The characters that may be between two parts of a pattern.
  std::map<std::pair<std::string, std::string>, std::set<std::string>> choices;
  for (const std::string& key : run.keys) {
    if (key.ends_with('/')) continue;
    size_t end = std::max(
        {run.prefix.size(), DistinctBytes(key, run.before), DistinctBytes(key, run.after)});
    if (end > key.size()) {
      patterns.insert(LiteralPattern(key));
    } else if (end == 0 || key[end - 1] == '/') {
      patterns.insert(LiteralPattern(key.substr(0, end)) + AnyEnding(key.substr(end)));
    } else {
      size_t begin = end - 1;
      while (begin > 0 && ContinuesCharacter(key[begin])) --begin;
      while (end < key.size() && ContinuesCharacter(key[end])) ++end;
      choices[{LiteralPattern(key.substr(0, begin)), AnyEnding(key.substr(end))}].insert(
          (absl::StrContains("-]^\\", key[begin]) ? "\\" : "") + key.substr(begin, end - begin));
    }
  }
  for (const auto& [parts, characters] : choices) {
    patterns.insert(
        absl::StrCat(parts.first, "[", absl::StrJoin(characters, ""), "]", parts.second));
  }
  return {patterns.begin(), patterns.end()};
}

}  // namespace ballast::s3::importer
