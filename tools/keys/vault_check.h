// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <optional>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "common/base/steady_time.h"
#include "gateway/s3/vault/settings.h"
#include "tools/keys/vault_origin.h"

namespace ballast::keys {

// Repeats the calls that a start makes to Vault. Thread-safe. Fails as VaultWrapping.
class VaultCheck {
 public:
  struct Needs {
    VaultAccess access;
    std::string origin = "";                  // to open; empty: none
    std::optional<std::string> new_key = {};  // as for NewVaultKey
  };

  // Only a login shows that the credentials are still valid, but each leaves a token in Vault. So
  // it logs in again if the last login is `login_age_max` old, or the credentials have changed. A
  // refused login is not repeated for `refusal_pause`, nor sooner than a Transit would.
  VaultCheck(absl::Duration login_age_max, absl::Duration refusal_pause)
      : login_age_max_(login_age_max), refusal_pause_(refusal_pause) {}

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

  const absl::Duration login_age_max_;
  const absl::Duration refusal_pause_;
  std::atomic<bool> cancelled_ = false;
  absl::Mutex mu_;
  Logins logins_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::keys
