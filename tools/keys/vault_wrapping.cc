// SPDX-License-Identifier: Apache-2.0
#include "tools/keys/vault_wrapping.h"

#include <unistd.h>

#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "common/security/security_directory.h"
#include "gateway/s3/model/config_files.h"
#include "gateway/s3/vault/transit.h"

namespace ballast::keys {
namespace {

constexpr char kWrappingLabel[] = "ballast wrapping key";

void KeepTransient(const absl::Status& status, absl::Status& failure) {
  if (failure.ok() || absl::IsUnavailable(status)) failure = status;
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
  if (!vaults_.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "set MINIO_KMS_VAULT_ENDPOINT, MINIO_KMS_VAULT_KEY_NAME and the variables of a login");
}

absl::Status VaultWrapping::Open(const std::string& origin) {
  const std::vector<std::string> words = absl::StrSplit(origin, ' ');
  if (words.size() != 3 || words[0] != "vault")
    return absl::FailedPreconditionError("this release does not know the key service of a file");
  RETURN_IF_ERROR(Configure());
  absl::Status failure;
  for (const auto& vault : vaults_) {
    const absl::StatusOr<std::string> key = vault->Decrypt(words[1], kWrappingLabel, words[2]);
    if (key.ok()) {
      opened_[origin] = {vault.get(), *key};
      security::AddUnwrappingKey({origin, *key});
      return absl::OkStatus();
    }
    KeepTransient(key.status(), failure);
  }
  return failure;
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
  const auto vault =
      absl::c_find_if(vaults_, [](const auto& one) { return !one->settings().decrypt_only; });
  if (vault == vaults_.end())
    return absl::InvalidArgumentError("every Vault has MINIO_KMS_VAULT_DECRYPT_ONLY");
  if (name.empty()) name = (*vault)->settings().key_name;
  const std::string key = security::RandomBytes(security::kSealingKeyBytes);
  ASSIGN_OR_RETURN(const std::string sealed, (*vault)->Encrypt(name, kWrappingLabel, key));
  const std::string origin = absl::StrCat("vault ", name, " ", sealed);
  // Up to the version.
  const std::string prefix = origin.substr(0, origin.rfind(':') + 1);
  for (const auto& [known, opened] : opened_) {
    if (opened.by == vault->get() && absl::StartsWith(known, prefix))
      return security::WrappingKey{known, opened.key};
  }
  return security::WrappingKey{origin, key};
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

}  // namespace ballast::keys
