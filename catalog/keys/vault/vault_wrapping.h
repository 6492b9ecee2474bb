// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "catalog/keys/vault/settings.h"
#include "client/public/client.h"
#include "common/base/steady_time.h"
#include "common/env/files/file_system.h"
#include "common/security/key_files.h"

namespace ballast::s3::vault {
class Transit;
}  // namespace ballast::s3::vault

namespace ballast::keys {

inline constexpr char kVaultVariablePrefix[] = "MINIO_KMS_VAULT_";

// How a process reaches Vault without the store's configuration.
struct VaultAccess {
  std::map<std::string, std::string> variables = {};
  std::string authorities = {};  // PEM

  static VaultAccess OfEnvironment();
  // One for each entry; contacts none. INVALID_ARGUMENT.
  absl::StatusOr<std::vector<std::shared_ptr<s3::vault::Transit>>> Clients() const;
};

// Those of the files in the security directories that only Vault opens, without duplicates.
std::vector<std::string> FindVaultOrigins(FileSystem& fs,
                                          const std::vector<std::string>& directories);

// Wrapping keys that Vault's transit engine protects (docs/operations/security.md#protect-stolen-disks). Fails as
// s3::vault::Transit, and with INVALID_ARGUMENT for the settings. Not thread-safe.
class VaultWrapping {
 public:
  explicit VaultWrapping(VaultAccess access);

  // Gives the process each of these keys that a Vault opens. Returns a failure among the others,
  // UNAVAILABLE if there is one.
  absl::Status Unlock(const std::vector<std::string>& origins);

  // A key under the latest version of the transit key `name`, which defaults to the entry's: one
  // that Unlock has opened, or else a new one that Vault was seen to open.
  absl::StatusOr<security::WrappingKey> KeyUnder(std::string name);

 private:
  struct Opened {
    const s3::vault::Transit* by;
    std::string key;
  };

  absl::Status Configure();
  absl::Status Open(const std::string& origin);

  const VaultAccess access_;
  std::vector<std::shared_ptr<s3::vault::Transit>> vaults_;
  std::map<std::string, Opened> opened_;  // by origin
};

// For a command: one attempt with the variables of its environment. The error names the file.
absl::Status UnlockFromEnvironment(const std::vector<security::WrappedFile>& files);
// The same for the text of a sealing key's file, in any format. Empty if it is no such file.
absl::StatusOr<std::string> OpenSealingKey(const std::string& path, const std::string& text);

// Converts between a wrapping key and its origin, "vault KEY CIPHERTEXT", and changes nothing in the
// process. Thread-safe. Fails as VaultWrapping.

using Vaults = std::vector<std::shared_ptr<s3::vault::Transit>>;

// Repeats the calls that a start makes to Vault. Thread-safe. Fails as VaultWrapping.
class VaultCheck {
 public:
  struct Needs {
    VaultAccess access;
    std::string origin = "";                  // to open; empty: none
    std::optional<std::string> new_key = {};  // a transit key; "": the entry's
  };

  // Only a login shows that the credentials are still valid, but each leaves a token in Vault. So
  // it logs in again if the last login is `login_age_max` old, or the credentials have changed. A
  // refused login is not repeated for `refusal_pause`, nor sooner than a Transit would.
  // `client` outlives it.
  VaultCheck(client::Client& client, absl::Duration login_age_max, absl::Duration refusal_pause)
      : client_(client), login_age_max_(login_age_max), refusal_pause_(refusal_pause) {}

  absl::Status Run(const Needs& needs);
  void Cancel() { cancelled_ = true; }

 private:
  struct Logins {
    std::vector<s3::vault::Settings> entries;  // with the secrets of their files
    Vaults vaults;
    SteadyTime created;
    absl::Status refusal;
    SteadyTime retry_at;
  };

  absl::StatusOr<Vaults> CurrentVaults(const VaultAccess& access);

  client::Client& client_;
  const absl::Duration login_age_max_;
  const absl::Duration refusal_pause_;
  std::atomic<bool> cancelled_ = false;
  absl::Mutex mu_;
  Logins logins_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::keys
