// SPDX-License-Identifier: Apache-2.0
#include "tools/keys/vault_check.h"

#include <memory>
#include <utility>

#include "absl/strings/match.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "gateway/s3/vault/transit.h"

namespace ballast::keys {

absl::StatusOr<Vaults> VaultCheck::CurrentVaults(const VaultAccess& access) {
  const s3::config::Settings settings = s3::config::SettingsOfVariables(access.variables);
  ASSIGN_OR_RETURN(auto entries, s3::vault::AllSettingsOf(settings, access.authorities));
  for (s3::vault::Settings& entry : entries) {
    if (!entry.secret_file.empty())
      entry.secret = ReadFile(PosixFileSystem(), entry.secret_file, KiB(64)).value_or("");
  }
  const SteadyTime now = RealClock().SteadyNow();
  const absl::MutexLock lock(&mu_);
  if (entries == logins_.entries) {
    const bool was_refused = !logins_.refusal.ok();
    if (was_refused && now < logins_.retry_at) return logins_.refusal;
    if (was_refused || now - logins_.created < login_age_max_) return logins_.vaults;
  }
  logins_ = Logins();
  logins_.created = now;
  for (const s3::vault::Settings& entry : entries) {
    logins_.vaults.push_back(
        std::make_shared<s3::vault::Transit>(entry, [this] { return cancelled_.load(); }));
  }
  logins_.entries = std::move(entries);
  return logins_.vaults;
}

absl::Status VaultCheck::Run(const Needs& needs) {
  if (needs.origin.empty() && !needs.new_key.has_value()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const Vaults vaults, CurrentVaults(needs.access));
  absl::Status status;
  if (!needs.origin.empty()) status = OpenVaultOrigin(vaults, needs.origin).status();
  if (status.ok() && needs.new_key.has_value())
    status = NewVaultKey(vaults, *needs.new_key).status();
  const absl::MutexLock lock(&mu_);
  if (vaults != logins_.vaults) return status;
  // Vault locks an AppRole for all nodes after five refusals.
  const bool may_lock =
      absl::IsPermissionDenied(status) && absl::StrContains(status.message(), "approle_");
  logins_.refusal = may_lock ? status : absl::OkStatus();
  logins_.retry_at = RealClock().SteadyNow() + refusal_pause_;
  return status;
}

}  // namespace ballast::keys
