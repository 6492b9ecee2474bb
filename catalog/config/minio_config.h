// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"

namespace ballast::s3::config {

// The table of MinIO's settings (docs/s3/minio_admin.md#configuration). Variables, `mc admin config` and the
// conversion all follow it. Pure. No message quotes a value.

using Values = std::map<std::string, std::string>;
// By the name of the entry: "SUBSYSTEM" or "SUBSYSTEM:TARGET".
using Settings = std::map<std::string, Values>;

inline constexpr char kOpenId[] = "identity_openid";
inline constexpr char kEventWebhook[] = "notify_webhook";
inline constexpr char kAuditWebhook[] = "audit_webhook";
inline constexpr char kVault[] = "kms_vault";
inline constexpr char kLdap[] = "identity_ldap";
inline constexpr char kKafka[] = "notify_kafka";
inline constexpr char kAmqp[] = "notify_amqp";

// Lists have the form "KEY KEY=DEFAULT". A subsystem without `applied` keys takes any key.
struct Subsystem {
  absl::string_view name;
  absl::string_view applied = "";
  absl::string_view ignored = "";      // accepted without effect
  absl::string_view unsupported = "";  // refused, unless they have their default
  // The key without which an entry is unused. Only such subsystems have targets.
  absl::string_view address = "";
  absl::string_view secret = "";  // keys
  absl::string_view action = "";  // that Ballast's own methods need for the same change
  absl::string_view advice = "";  // about what is not applied
  // Keys that decide who receives the secrets. Only integrations have them.
  absl::string_view route = "";
  absl::string_view pem = "";            // keys that hold PEM; their variables may name a file
  absl::string_view variable_only = "";  // keys that make a node read a file
  absl::string_view aliases = "";        // "OTHER_NAME=KEY"

  bool is_integration() const { return !route.empty(); }
  bool has_targets() const { return !address.empty() && name != kLdap; }
  bool is_unsupported() const { return applied.empty() && !address.empty(); }
};

absl::Span<const Subsystem> Subsystems();
// Of an entry. Null if it is unknown.
const Subsystem* SubsystemOf(absl::string_view entry);
bool IsEntryOf(absl::string_view entry, absl::string_view subsystem);
// "_" if it has none.
std::string TargetOf(absl::string_view entry);
// The keys of one of a subsystem's lists, with their defaults.
Values DefaultsIn(absl::string_view list);
bool IsListed(absl::string_view list, const std::string& key);
bool IsIntegration(absl::string_view entry);
// "Ballast does not support WHAT; ADVICE".
std::string RefusalOf(const Subsystem& row, absl::string_view what);

// The default if it is not set.
std::string ValueOf(const Settings& settings, const std::string& entry, const std::string& key);
std::optional<bool> ParseSwitch(absl::string_view value);
// Requires: the entry's subsystem has an address.
bool IsInUse(const Settings& settings, const std::string& entry);
// Without empty values, defaults, and unsupported targets that have no address.
Settings Normalize(Settings settings);
Settings Overlay(Settings settings, const Settings& preferred);

std::string VariableOf(absl::string_view entry, absl::string_view key);
// The applied keys that the variables give.
Settings SettingsOfVariables(const Values& variables);
// A refusal for each unsupported subsystem or key that the variables set.
std::vector<std::string> RefusalsOfVariables(const Values& variables);

// Lines for people.
struct CarryOver {
  std::vector<std::string> carried = {};
  std::vector<std::string> not_carried = {};
};
CarryOver Classify(const Settings& settings);

// INVALID_ARGUMENT, with the replacement, if `after` changes the entry to something unknown or
// unsupported. Both are normalized.
absl::Status CheckSupported(const Settings& before, const Settings& after,
                            const std::string& entry);

// The lines of `mc admin config`. Pure. Errors are INVALID_ARGUMENT, and quote no value.

// Applies lines of "ENTRY KEY=VALUE ...". As in MinIO, a line enables its entry unless it says
// otherwise. The result is normalized.
absl::StatusOr<Settings> SetLines(Settings settings, absl::string_view text);
// Applies lines of "ENTRY [KEY ...]". NOT_FOUND for a target that does not exist.
absl::StatusOr<Settings> ResetLines(Settings settings, absl::string_view text);

// The entries that `selector` names, each after its variables as comments. It is an entry, a
// subsystem, "SUBSYSTEM:" for the unnamed target, or empty for all. Secrets of variables are never shown.
absl::StatusOr<std::string> FormatLines(const Settings& settings, const Settings& variables,
                                        const std::string& selector, bool with_secrets);

}  // namespace ballast::s3::config
