// SPDX-License-Identifier: Apache-2.0
#include "catalog/config/integration_rules.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/text_file.h"
#include "common/types/objects/events.h"

namespace ballast::s3::config {
namespace {

constexpr size_t kValueBytesMax = KiB(8);
constexpr size_t kPemBytesMax = KiB(64);

absl::Status BadKey(const std::string& entry, const std::string& key, absl::string_view problem) {
  return absl::InvalidArgumentError(absl::StrCat(entry, ": ", key, " ", problem));
}

// The private keys in `text` if `key` ends with "_key", and otherwise the certificates. One file may
// have both, and only the former are kept secret.
std::string PemOf(const std::string& key, absl::string_view text) {
  const char* const label = key.ends_with("_key") ? "PRIVATE KEY-----" : " CERTIFICATE-----";
  std::string blocks;
  std::string block;
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    line = absl::StripAsciiWhitespace(line);
    if (absl::StartsWith(line, "-----BEGIN ")) {
      block = absl::EndsWith(line, label) ? PrintableText(line) + "\n" : "";
    } else if (!block.empty()) {
      absl::StrAppend(&block, PrintableText(line), "\n");
      if (absl::StartsWith(line, "-----END ")) blocks += std::exchange(block, "");
    }
  }
  return blocks;
}

absl::Status CheckNewValue(const std::string& entry, const std::string& key,
                           const std::string& value) {
  const Subsystem& row = *SubsystemOf(entry);
  if (IsListed(row.variable_only, key)) {
    return BadKey(entry, key,
                  absl::StrCat("makes the machines read a file, so only their variable ",
                               VariableOf(entry, key), " can set it"));
  }
  if (!IsListed(row.pem, key)) {
    if (value.size() <= kValueBytesMax && PrintableText(value) == value) return absl::OkStatus();
    return BadKey(entry, key, "must be one printable line of at most 8 KiB");
  }
  const bool is_key = key.ends_with("_key");
  if (value.size() <= kPemBytesMax && !PemOf(key, value).empty() &&
      (is_key || !absl::StrContains(value, "PRIVATE KEY-----"))) {
    return absl::OkStatus();
  }
  return BadKey(entry, key,
                absl::StrCat("must be ", is_key ? "a private key" : "only certificates",
                             " in PEM, at most 64 KiB; for a file, use the variable ",
                             VariableOf(entry, key), " or 'ballast integration add --from-file'"));
}

// Empty if the secrets go where they went before.
std::string ChangedRouteKey(const Settings& before, const Settings& after,
                            const std::string& entry) {
  const Subsystem& row = *SubsystemOf(entry);
  if (ValueOf(after, entry, std::string(row.address)).empty()) return "";
  for (const auto& key : DefaultsIn(row.route)) {
    if (ValueOf(before, entry, key.first) != ValueOf(after, entry, key.first)) return key.first;
  }
  return "";
}

}  // namespace

absl::StatusOr<std::string> IntegrationNamed(absl::string_view text) {
  const std::string entry(absl::StripSuffix(text, ":_"));
  const Subsystem* row = SubsystemOf(entry);
  for (const char* prefix : {"notify_", "kms_"}) {
    const Subsystem* const meant = SubsystemOf(prefix + entry);
    if (meant != nullptr && meant->is_unsupported()) row = meant;
  }
  if (row != nullptr && row->is_unsupported())
    return absl::InvalidArgumentError(RefusalOf(*row, row->name));
  if (row == nullptr || !row->is_integration()) {
    return absl::InvalidArgumentError(
        "the kind of an integration is kms_vault, identity_ldap, notify_kafka, notify_amqp or "
        "notify_webhook");
  }
  if (!row->has_targets() && entry != row->name) {
    return absl::InvalidArgumentError(
        absl::StrCat("a store has one ", row->name, "; omit the name"));
  }
  if (IsEventTargetName(TargetOf(entry))) return entry;
  return absl::InvalidArgumentError("a name has 1 to 64 letters, digits, hyphens and underscores");
}

bool IsHiddenKey(const Subsystem& row, const std::string& key) {
  return IsListed(row.secret, key) || (row.name == kEventWebhook && key == row.address);
}

std::string ShownAddress(const Settings& settings, const std::string& entry) {
  const Subsystem& row = *SubsystemOf(entry);
  const std::string key(row.address);
  const std::string url = ValueOf(settings, entry, key);
  if (!IsHiddenKey(row, key)) return PrintableText(url);
  const size_t scheme = url.find("://");
  if (scheme == std::string::npos) return "";
  const size_t begin = scheme + 3;
  const size_t end = url.find_first_of("/?#", begin);
  // With a later '@', this may be a password that has an unescaped slash.
  if (url.find('@', end) != std::string::npos) return PrintableText(url.substr(0, begin));
  const std::string authority = url.substr(begin, end - begin);
  return PrintableText(url.substr(0, begin) + authority.substr(authority.rfind('@') + 1));
}

std::string StoredForm(const Subsystem& row, const std::string& key, const std::string& value) {
  if (IsListed(row.pem, key) && !PemOf(key, value).empty()) return PemOf(key, value);
  const std::string initial = DefaultsIn(row.applied)[key];
  const std::optional<bool> on = ParseSwitch(value);
  if (!on.has_value() || (key != "enable" && initial != "on" && initial != "off")) return value;
  return *on ? "on" : "off";
}

Settings MergeVariables(Settings others, const Settings& preferred) {
  for (const auto& [entry, values] : preferred) {
    if (IsIntegration(entry) && values.contains(std::string(SubsystemOf(entry)->address)))
      others.erase(entry);
  }
  return Overlay(std::move(others), preferred);
}

absl::StatusOr<Settings> PutValues(Settings settings, const std::string& entry, const Values& given,
                                   bool replace) {
  const Subsystem& row = *SubsystemOf(entry);
  Values& values = settings[entry];
  const std::string address(row.address);
  const bool is_new = !values.contains(address) && given.contains(address);
  if (replace) std::erase_if(values, [&row](auto& one) { return !IsHiddenKey(row, one.first); });
  if (is_new || replace) values["enable"] = "on";
  for (const auto& [key, value] : given) {
    // Such a key may be the first half of a secret.
    if (!IsEventTargetName(key)) return BadKey(entry, "a key", "is malformed");
    values[key] = StoredForm(row, key, value);
  }
  return Normalize(std::move(settings));
}

absl::Status CheckCallersChange(const Settings& before, const Settings& after,
                                const Settings& variables, const std::string& entry,
                                const Values& given) {
  for (const auto& [key, value] : after.contains(entry) ? after.at(entry) : Values()) {
    if (value != ValueOf(before, entry, key)) RETURN_IF_ERROR(CheckNewValue(entry, key, value));
  }
  const std::string moved =
      ChangedRouteKey(Overlay(before, variables), Overlay(after, variables), entry);
  if (moved.empty()) return absl::OkStatus();
  const Subsystem& row = *SubsystemOf(entry);
  for (const auto& [key, initial] : DefaultsIn(absl::StrCat(row.secret, " ", row.variable_only))) {
    if (!ValueOf(variables, entry, key).empty()) {
      return BadKey(entry, moved,
                    absl::StrCat("must be set as ", VariableOf(entry, moved),
                                 ", because a machine has ", VariableOf(entry, key)));
    }
    if (ValueOf(after, entry, key).empty()) continue;
    if (IsListed(row.variable_only, key))
      return BadKey(entry, key, absl::StrCat("must be cleared when ", moved, " changes"));
    if (!given.contains(key))
      return BadKey(entry, key, absl::StrCat("must be given again when ", moved, " changes"));
  }
  return absl::OkStatus();
}

bool AddsSecret(const Settings& before, const Settings& after, const std::string& entry) {
  const Subsystem& row = *SubsystemOf(entry);
  return absl::c_any_of(DefaultsIn(row.secret), [&](const auto& key) {
    const std::string value = ValueOf(after, entry, key.first);
    return !value.empty() && value != ValueOf(before, entry, key.first) &&
           (key.first != row.address || absl::StrContains(value, '@'));
  });
}

std::vector<std::string> IntegrationsInUse(const Settings& settings) {
  std::vector<std::string> entries;
  for (const auto& [entry, values] : settings) {
    if (IsIntegration(entry) && IsInUse(settings, entry)) entries.push_back(PrintableText(entry));
  }
  return entries;
}

std::string LackingIntegrations(absl::string_view store, std::vector<std::string> needed,
                                const std::vector<std::string>& present) {
  for (const std::string& entry : present) std::erase(needed, entry);
  if (needed.empty()) return "";
  return absl::StrCat(store, " ", kLacksIntegrations, " ", absl::StrJoin(needed, ", "),
                      "; they are not copied, so use 'ballast integration add' there");
}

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
