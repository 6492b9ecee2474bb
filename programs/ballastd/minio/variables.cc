// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/minio/variables.h"

#include <unistd.h>

#include <cerrno>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/cli/text_file.h"

namespace ballast::standalone {
namespace {

constexpr char kConfigFileVariable[] = "MINIO_CONFIG_ENV_FILE";
constexpr char kContainerSecrets[] = "/run/secrets/";

bool IsVariableName(absl::string_view name) {
  return !name.empty() && absl::c_all_of(name, [](char c) {
    return absl::ascii_isalnum(c) || c == '_' || c == '-' || c == '.';
  });
}

absl::string_view WithoutQuotes(absl::string_view value) {
  const bool quoted = value.size() >= 2 && value.front() == value.back() &&
                      (value.front() == '"' || value.front() == '\'');
  return quoted ? value.substr(1, value.size() - 2) : value;
}

// MinIO takes a comment as part of the value. That is an error in most, but valid in a credential.
absl::string_view WithoutComment(absl::string_view name, absl::string_view value) {
  for (const absl::string_view word : {"KEY", "PASSWORD", "SECRET", "TOKEN", "USER"}) {
    if (absl::StrContains(name, word)) return value;
  }
  const size_t after_quotes = value.find_first_of("\"'") == 0 ? value.find(value.front(), 1) : 0;
  const size_t comment = std::min(value.find(" #", after_quotes), value.find("\t#", after_quotes));
  return absl::StripTrailingAsciiWhitespace(value.substr(0, comment));
}

// The content of a MINIO_CONFIG_ENV_FILE: lines of NAME=VALUE, with an optional "export" and quotes around
// the value, and comments. INVALID_ARGUMENT names the line and quotes nothing. Pure.
absl::StatusOr<Variables> ParseVariableFile(absl::string_view text) {
  Variables variables;
  int number = 0;
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    ++number;
    line = absl::StripAsciiWhitespace(line);
    if (line.empty() || line.front() == '#') continue;
    if (!absl::ConsumePrefix(&line, "export ")) absl::ConsumePrefix(&line, "export\t");
    const size_t equals = line.find('=');
    const absl::string_view name = absl::StripAsciiWhitespace(line.substr(0, equals));
    if (equals == absl::string_view::npos || !IsVariableName(name)) {
      return absl::InvalidArgumentError(absl::StrCat("line ", number, " is not NAME=VALUE"));
    }
    variables[std::string(name)] =
        std::string(WithoutQuotes(WithoutComment(name, line.substr(equals + 1))));
  }
  return variables;
}

absl::Status AboutVariable(absl::string_view name, const absl::Status& failure) {
  return absl::InvalidArgumentError(absl::StrCat(name, ": ", failure.message()));
}

}  // namespace

Variables ProcessMinioVariables() {
  Variables variables;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    if (!absl::StartsWith(*entry, "MINIO_")) continue;
    const std::pair<std::string, std::string> variable =
        absl::StrSplit(*entry, absl::MaxSplits('=', 1));
    variables.insert(variable);
  }
  return variables;
}

MinioVariables::MinioVariables(Variables values) : values_(std::move(values)) {
  std::erase_if(values_, [](const auto& variable) { return variable.second.empty(); });
}

absl::Status MinioVariables::ReadConfigFile() {
  const std::string path = Peek(kConfigFileVariable);
  if (path.empty() || (access(path.c_str(), F_OK) != 0 && errno == ENOENT)) return absl::OkStatus();
  taken_.insert(kConfigFileVariable);
  const absl::StatusOr<std::string> text = cli::ReadTextFile(path);
  if (!text.ok()) return AboutVariable(kConfigFileVariable, text.status());
  const absl::StatusOr<Variables> read = ParseVariableFile(*text);
  if (!read.ok()) return AboutVariable(kConfigFileVariable, read.status());
  for (const auto& [name, value] : *read) {
    values_.erase(name);
    if (!value.empty()) values_[name] = value;
  }
  return absl::OkStatus();
}

std::string MinioVariables::Peek(const std::string& name) const {
  const auto found = values_.find(name);
  return found == values_.end() ? "" : found->second;
}

std::string MinioVariables::Take(const std::string& name) {
  taken_.insert(name);
  return Peek(name);
}

absl::StatusOr<std::string> MinioVariables::TakeSecret(const std::string& name) {
  const std::string of_file = name + "_FILE";
  if (values_.contains(name) || !values_.contains(of_file)) return Take(name);
  const std::string path = Take(of_file);
  // MinIO takes a relative path for the name of a container's secret.
  const std::string secret = kContainerSecrets + path;
  const bool is_secret =
      path.front() != '/' && access(path.c_str(), F_OK) != 0 && access(secret.c_str(), F_OK) == 0;
  return ReadSecretFile(of_file, is_secret ? secret : path);
}

void MinioVariables::Ignore(const std::string& name) {
  taken_.erase(name);
  taken_.erase(name + "_FILE");
}

std::vector<std::string> MinioVariables::IgnoredNames() const {
  std::vector<std::string> names;
  for (const auto& [name, value] : values_) {
    if (!taken_.contains(name)) names.push_back(name);
  }
  return names;
}

absl::StatusOr<std::string> ReadSecretFile(const std::string& name, const std::string& path) {
  const absl::StatusOr<std::string> text = cli::ReadTextFile(path);
  if (!text.ok()) return AboutVariable(name, text.status());
  std::string value(absl::StripAsciiWhitespace(*text));
  if (value.empty()) return absl::InvalidArgumentError(name + ": the file is empty");
  return value;
}

}  // namespace ballast::standalone
