// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/config_files.h"

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/cli/text_file.h"
#include "gateway/s3/model/integration_rules.h"

namespace ballast::s3::config {
namespace {

absl::StatusOr<std::string> ReadValueFile(const std::string& subject, const std::string& path) {
  const absl::StatusOr<std::string> text = cli::ReadTextFile(path);
  if (!text.ok())
    return absl::InvalidArgumentError(absl::StrCat(subject, ": ", text.status().message()));
  std::string value(absl::StripAsciiWhitespace(*text));
  if (value.empty()) return absl::InvalidArgumentError(subject + ": the file is empty");
  return value;
}

// SECRET_FILE reads like the secret of a target FILE, but a real target also has other keys.
absl::Status ReadSecretFiles(const std::string& entry, const Values& values, Values& variables) {
  const Subsystem& row = *SubsystemOf(entry);
  const std::string target = TargetOf(entry);
  if ((target != "FILE" && !target.starts_with("FILE_")) ||
      !absl::c_all_of(values, [&row](const auto& one) { return IsHiddenKey(row, one.first); })) {
    return absl::OkStatus();
  }
  for (const auto& [key, path] : values) {
    const std::string name = VariableOf(entry, key);
    ASSIGN_OR_RETURN(const std::string secret, ReadValueFile(name, path));
    variables.erase(name);
    variables.emplace(VariableOf(row.name, key) + target.substr(sizeof "FILE" - 1), secret);
  }
  return absl::OkStatus();
}

absl::Status ReadPemValue(const std::string& subject, const std::string& key, std::string& value) {
  if (value.empty()) return absl::OkStatus();
  std::string text = value;
  if (PemOf(key, text).empty()) {
    ASSIGN_OR_RETURN(text, ReadValueFile(subject, value));
  }
  text = PemOf(key, text);
  if (text.empty()) return absl::InvalidArgumentError(subject + ": the file has no suitable PEM");
  value = text;
  return absl::OkStatus();
}

}  // namespace

absl::Status ReadPemFiles(Settings& settings, const std::string& entry) {
  if (!IsIntegration(entry) || !IsInUse(settings, entry)) return absl::OkStatus();
  for (auto& [key, value] : settings[entry]) {
    if (IsListed(SubsystemOf(entry)->pem, key))
      RETURN_IF_ERROR(ReadPemValue(absl::StrCat(entry, " ", key), key, value));
  }
  return absl::OkStatus();
}

absl::StatusOr<Values> ReadVariableFiles(Values variables) {
  for (const auto& [entry, values] : SettingsOfVariables(variables)) {
    if (IsIntegration(entry)) RETURN_IF_ERROR(ReadSecretFiles(entry, values, variables));
  }
  const Settings settings = SettingsOfVariables(variables);
  for (const auto& [entry, values] : settings) {
    for (const auto& [key, value] : values) {
      if (!IsListed(SubsystemOf(entry)->pem, key)) continue;
      const std::string name = VariableOf(entry, key);
      const absl::Status status = ReadPemValue(name, key, variables[name]);
      if (IsInUse(settings, entry)) RETURN_IF_ERROR(status);
    }
  }
  return variables;
}

}  // namespace ballast::s3::config
