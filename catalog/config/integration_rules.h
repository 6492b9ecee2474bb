// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "catalog/config/minio_config.h"

namespace ballast::s3::config {

// What callers may do to the entries of outside services (docs/operations/provisioning.md#integrations). Pure.
// Errors are INVALID_ARGUMENT, and quote no value.

// Checks KIND[:NAME], and returns it without ":_". Other kinds are refused by name.
absl::StatusOr<std::string> IntegrationNamed(absl::string_view text);

// A secret, or a URL that may contain one.
bool IsHiddenKey(const Subsystem& row, const std::string& key);
// Of a URL only the scheme, host and port.
std::string ShownAddress(const Settings& settings, const std::string& entry);
// A switch as "on" or "off", and of PEM only the blocks for `key`; other values stay.
std::string StoredForm(const Subsystem& row, const std::string& key, const std::string& value);

// Overlay for the variables of two nodes. An integration to which `preferred` gives an address is taken
// whole, so that a rolling restart mixes neither two logins nor an old secret with a new address.
Settings MergeVariables(Settings others, const Settings& preferred);

// Changes the entry as PutIntegrationRequest describes. The result is normalized.
absl::StatusOr<Settings> PutValues(Settings settings, const std::string& entry, const Values& given,
                                   bool replace);

// Refuses a change of stored settings that makes a node read a file, or that sends a secret which is not
// among the `given` values to another recipient.
absl::Status CheckCallersChange(const Settings& before, const Settings& after,
                                const Settings& variables, const std::string& entry,
                                const Values& given);
// Whether the change stores a new password, token or private key.
bool AddsSecret(const Settings& before, const Settings& after, const std::string& entry);

std::vector<std::string> IntegrationsInUse(const Settings& settings);
inline constexpr char kLacksIntegrations[] = "lacks the integrations";
// A warning that `store`, which has `present`, lacks some of `needed`; otherwise empty.
std::string LackingIntegrations(absl::string_view store, std::vector<std::string> needed,
                                const std::vector<std::string>& present);

// The files that a node's own settings name. Never call these with settings from a request.
// Errors are INVALID_ARGUMENT, and quote no value.

// Replaces the paths in the entry's PEM keys with the contents, if the entry is in use.
absl::Status ReadPemFiles(Settings& settings, const std::string& entry);

// The same for variables. It also replaces SECRET_FILE[_TARGET] of an integration with SECRET[_TARGET].
absl::StatusOr<Values> ReadVariableFiles(Values variables);

}  // namespace ballast::s3::config
