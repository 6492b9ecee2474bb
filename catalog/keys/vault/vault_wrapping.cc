// SPDX-License-Identifier: Apache-2.0
#include "catalog/keys/vault/vault_wrapping.h"

#include <unistd.h>

#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "catalog/config/integration_rules.h"
#include "catalog/keys/vault/transit.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/security/crypto.h"
#include "common/security/security_directory.h"
#include "common/types/error_texts.h"

namespace ballast::keys {
namespace {

void KeepTransient(const absl::Status& status, absl::Status& failure) {
  if (failure.ok() || absl::IsUnavailable(status)) failure = status;
}

constexpr char kWrappingLabel[] = "ballast wrapping key";

struct VaultKey {
  const s3::vault::Transit* by;
  security::WrappingKey key;
};

absl::Status WithVersionRemedy(const absl::Status& failure, absl::string_view ciphertext) {
  if (!IsRetiredVaultKeyVersion(failure)) return failure;
  const absl::string_view rest = absl::StripPrefix(ciphertext, "vault:v");
  return {
      failure.code(),
      absl::StrCat(failure.message(), "; in Vault, lower min_decryption_version to ",
                   rest.substr(0, rest.find(':')),
                   ", start every machine again with --sealing-key-wrap, and only then raise it")};
}

absl::StatusOr<VaultKey> OpenVaultOrigin(const Vaults& vaults, const std::string& origin) {
  const std::vector<std::string> words = absl::StrSplit(origin, ' ');
  if (words.size() != 3 || words[0] != "vault")
    return absl::FailedPreconditionError("this release does not know the key service of a file");
  if (vaults.empty()) {
    return absl::InvalidArgumentError(
        "set MINIO_KMS_VAULT_ENDPOINT, MINIO_KMS_VAULT_KEY_NAME and the variables of a login");
  }
  absl::Status failure;
  for (const auto& vault : vaults) {
    const absl::StatusOr<std::string> key = vault->Decrypt(words[1], kWrappingLabel, words[2]);
    if (key.ok()) return VaultKey{vault.get(), {origin, *key}};
    KeepTransient(key.status(), failure);
  }
  return WithVersionRemedy(failure, words[2]);
}

// Under the transit key `name`, which defaults to the entry's.
absl::StatusOr<VaultKey> NewVaultKey(const Vaults& vaults, std::string name) {
  const auto vault =
      absl::c_find_if(vaults, [](const auto& one) { return !one->settings().decrypt_only; });
  if (vault == vaults.end())
    return absl::InvalidArgumentError("every Vault has MINIO_KMS_VAULT_DECRYPT_ONLY");
  if (name.empty()) name = (*vault)->settings().key_name;
  const std::string key = security::RandomBytes(security::kSealingKeyBytes);
  ASSIGN_OR_RETURN(const std::string sealed, (*vault)->Encrypt(name, kWrappingLabel, key));
  return VaultKey{vault->get(), {absl::StrCat("vault ", name, " ", sealed), key}};
}

}  // namespace

VaultAccess VaultAccess::OfEnvironment() {
  VaultAccess access;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    if (!absl::StartsWith(*entry, kVaultVariablePrefix)) continue;
    const std::pair<std::string, std::string> variable =
        absl::StrSplit(*entry, absl::MaxSplits('=', 1));
    if (!variable.second.empty()) access.variables.insert(variable);
  }
  // Without a file of authorities, the connection fails and names the certificate.
  access.variables = s3::config::ReadVariableFiles(access.variables).value_or(access.variables);
  return access;
}

absl::StatusOr<std::vector<std::shared_ptr<s3::vault::Transit>>> VaultAccess::Clients() const {
  ASSIGN_OR_RETURN(
      const auto entries,
      s3::vault::AllSettingsOf(s3::config::SettingsOfVariables(variables), authorities));
  std::vector<std::shared_ptr<s3::vault::Transit>> clients;
  clients.reserve(entries.size());
  for (const auto& entry : entries) clients.push_back(std::make_shared<s3::vault::Transit>(entry));
  return clients;
}

std::vector<std::string> FindVaultOrigins(FileSystem& fs,
                                          const std::vector<std::string>& directories) {
  std::set<std::string> origins;
  for (const std::string& directory : directories) {
    for (const auto& file : security::ListWrappedFiles(fs, directory)) origins.insert(file.origin);
  }
  origins.erase(security::kSecretKeyOrigin);
  return {origins.begin(), origins.end()};
}

VaultWrapping::VaultWrapping(VaultAccess access) : access_(std::move(access)) {}

absl::Status VaultWrapping::Configure() {
  if (!vaults_.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(vaults_, access_.Clients());
  return absl::OkStatus();
}

absl::Status VaultWrapping::Open(const std::string& origin) {
  RETURN_IF_ERROR(Configure());
  ASSIGN_OR_RETURN(const VaultKey opened, OpenVaultOrigin(vaults_, origin));
  opened_[origin] = {opened.by, opened.key.key};
  security::AddUnwrappingKey(opened.key);
  return absl::OkStatus();
}

absl::Status VaultWrapping::Unlock(const std::vector<std::string>& origins) {
  absl::Status failure;
  for (const std::string& origin : origins) {
    if (!opened_.contains(origin)) KeepTransient(Open(origin), failure);
  }
  return failure;
}

absl::StatusOr<security::WrappingKey> VaultWrapping::KeyUnder(std::string name) {
  RETURN_IF_ERROR(Configure());
  ASSIGN_OR_RETURN(const VaultKey fresh, NewVaultKey(vaults_, std::move(name)));
  const std::string& origin = fresh.key.origin;
  // Up to the version.
  const std::string prefix = origin.substr(0, origin.rfind(':') + 1);
  for (const auto& [known, opened] : opened_) {
    if (opened.by == fresh.by && absl::StartsWith(known, prefix))
      return security::WrappingKey{known, opened.key};
  }
  return fresh.key;
}

absl::Status UnlockFromEnvironment(const std::vector<security::WrappedFile>& files) {
  VaultWrapping vault(VaultAccess::OfEnvironment());
  for (const security::WrappedFile& file : files) {
    if (file.origin == security::kSecretKeyOrigin) continue;
    const absl::Status status = vault.Unlock({file.origin});
    if (status.ok()) continue;
    return absl::FailedPreconditionError(
        absl::StrCat(security::LockedFileError(file).message(), ": ", status.message()));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> OpenSealingKey(const std::string& path, const std::string& text) {
  std::optional<security::WrappedFile> file = security::ParseWrappedFile(text);
  if (!file.has_value() || file->is_private_key) return security::ParseSealingKey(text);
  file->path = path;
  RETURN_IF_ERROR(UnlockFromEnvironment({*file}));
  std::string key = security::ParseSealingKey(text);
  if (key.empty()) return security::LockedFileError(*file);
  return key;
}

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
    logins_.vaults.push_back(std::make_shared<s3::vault::Transit>(
        entry, &client_, [this] { return cancelled_.load(); }));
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
  logins_.refusal = s3::vault::IsAppRoleRefusal(status) ? status : absl::OkStatus();
  logins_.retry_at = RealClock().SteadyNow() + refusal_pause_;
  return status;
}

}  // namespace ballast::keys
