// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "catalog/config/minio_config.h"

// The entries kms_vault[:NAME] of the configuration (docs/s3/encryption.md#vault-settings). Pure.

namespace ballast::s3::vault {

struct Settings {
  enum class Login { kToken, kAppRole, kKubernetes };

  std::string entry;
  std::string endpoint;  // without a final slash
  std::string vault_namespace;
  std::string mount;
  std::string key_name;
  std::vector<std::string> extra_keys;
  bool decrypt_only = false;
  absl::Duration cache_ttl;

  Login login = Login::kToken;
  std::string auth_mount;
  std::string role;  // AppRole's id, or the role for Kubernetes
  // The token, AppRole's secret id or the service account's token. At most one is set.
  std::string secret;
  std::string secret_file;

  std::string authorities;  // PEM, besides the system's
  std::string ca_path;      // a file or directory with more of them
  bool tls_skip_verify = false;

  // Why the entry is invalid (see EntriesOf). All calls then fail, as in an outage.
  std::string problem;

  // `key_name` first.
  std::vector<std::string> KeyNames() const;
  bool HasKey(const std::string& name) const;
  bool operator==(const Settings&) const = default;
};

// A failure of an entry's settings or of its Vault. `text` begins with the entry's name.
absl::Status VaultError(absl::StatusCode code, absl::string_view text);
bool IsVaultError(const absl::Status& status);

bool IsTransitKeyName(absl::string_view name);

// INVALID_ARGUMENT names the key, and quotes no value.
absl::StatusOr<Settings> SettingsOf(const config::Settings& settings, const std::string& entry,
                                    const std::string& authorities);
// All entries that are in use, in the order of their names. An invalid one keeps its valid key names.
std::vector<Settings> EntriesOf(const config::Settings& settings, const std::string& authorities);
// The same, but fails if one is invalid.
absl::StatusOr<std::vector<Settings>> AllSettingsOf(const config::Settings& settings,
                                                    const std::string& authorities);

}  // namespace ballast::s3::vault
